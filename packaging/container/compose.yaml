# One broker with a file of users:
#
#   docker build -t troupe .
#   sudo install -d -o 10001 auth
#   docker run --rm -it -v ./auth:/auth troupe passwd add /auth/users machine-7
#   docker compose up -d
#   docker compose exec troupe troupe ctl user create NAME --role administrator
services:
  troupe:
    image: troupe
    restart: unless-stopped
    ports:
      - "1883:1883"
      - "127.0.0.1:18083:18083" # dashboard, API and /metrics, for this machine
    environment:
      TROUPE_AUTH__USERS__FILE: /etc/troupe/auth/users
    volumes:
      - data:/var/lib/troupe
      # A folder: troupe passwd replaces the file, and a mounted file cannot be replaced.
      - ./auth:/etc/troupe/auth:ro
    # Its clients' sessions are handed over first: node.shutdown_timeout is 10s.
    stop_grace_period: 30s
    ulimits:
      nofile: 1048576 # each connection is one

volumes:
  data:
