# Three members, with Prometheus and Grafana to watch them:
#
#     docker compose -f deploy/compose.yaml up --build
#
# Clients use localhost:2379, localhost:2381 and localhost:2383. Grafana is at http://localhost:3000.

name: quorate

x-member: &member
  image: quorate
  # The image is built here. A registry may have somebody else's under that name.
  pull_policy: never
  user: "65532:65532"
  restart: on-failure
  environment:
    ETCD_DATA_DIR: /var/lib/quorate
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380

services:
  m1:
    <<: *member
    # Only one service builds the image. Several would write the same tag at once, and all but one would fail.
    build: { context: .., dockerfile: deploy/Dockerfile }
    command:
      - --name=m1
      - --advertise-client-urls=http://m1:2379
      - --initial-advertise-peer-urls=http://m1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/quorate"]
  m2:
    <<: *member
    depends_on: [m1]
    command:
      - --name=m2
      - --advertise-client-urls=http://m2:2379
      - --initial-advertise-peer-urls=http://m2:2380
    ports: ["127.0.0.1:2381:2379"]
    volumes: ["m2:/var/lib/quorate"]
  m3:
    <<: *member
    depends_on: [m1]
    command:
      - --name=m3
      - --advertise-client-urls=http://m3:2379
      - --initial-advertise-peer-urls=http://m3:2380
    ports: ["127.0.0.1:2383:2379"]
    volumes: ["m3:/var/lib/quorate"]

  prometheus:
    image: prom/prometheus:v3.5.0
    volumes:
      - ./compose/prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./prometheus:/etc/prometheus/rules:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]
  grafana:
    image: grafana/grafana:12.1.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
    volumes:
      - ./compose/grafana-datasources.yaml:/etc/grafana/provisioning/datasources/quorate.yaml:ro
      - ./compose/grafana-dashboards.yaml:/etc/grafana/provisioning/dashboards/quorate.yaml:ro
      - ./grafana:/var/lib/grafana/dashboards:ro
    ports: ["127.0.0.1:3000:3000"]

volumes:
  m1:
  m2:
  m3:
  prometheus:
