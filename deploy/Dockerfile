# The same image as `npm run release` builds. In the root of the repository:
#
#     docker build -f deploy/Dockerfile -t quorate .

# This Node only runs the build. The image gets the one that tools/release/targets.js names.
FROM node:26-bookworm-slim AS build
RUN apt-get update && apt-get install --yes --no-install-recommends patchelf
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm run release -- --rootfs /rootfs

# tools/release/dockerfile.js reads this stage too.
FROM scratch
COPY --from=build /rootfs /
ENV PATH=/usr/local/bin
# The same directory and the same user, root, as in etcd's image. kubeadm's keys can only be read by root.
WORKDIR /var/lib/etcd
VOLUME /var/lib/quorate
EXPOSE 2379 2380
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["/usr/local/bin/quorate-healthcheck"]
ENTRYPOINT ["/usr/local/bin/quorate-entrypoint"]
