# The image of a server. It has no shell and runs without root. Build it in the root of the repository:
#
#     docker build -f deploy/Dockerfile -t quorate .

FROM node:24-bookworm-slim AS build
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm run pack
# Only the packages that the server needs, in the versions of the lock file.
RUN mkdir /quorate /data \
 && tar --extract --gzip --file dist/quorate.tgz --directory /quorate --strip-components 1 \
 && cp package-lock.json .npmrc /quorate \
 && npm ci --ignore-scripts --omit=dev --prefix /quorate

FROM gcr.io/distroless/cc-debian12:nonroot
# The same Node that compiled the programs, because only that one can use the compiled code.
COPY --from=build /usr/local/bin/node /usr/local/bin/node
COPY --from=build /quorate /quorate
COPY --from=build --chown=nonroot:nonroot /data /var/lib/quorate
VOLUME /var/lib/quorate
EXPOSE 2379 2380
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD ["node", "-e", "fetch('http://127.0.0.1:2379/livez').then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["node", "/quorate/bin/quorate.js"]
CMD ["--data-dir=/var/lib/quorate", "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://localhost:2379"]
