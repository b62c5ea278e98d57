# The routers and hosts of the profile nat. `deploy/images/build --local` makes this image, too, without a registry.
FROM debian:12.15-slim
RUN apt-get update && apt-get install -y --no-install-recommends iproute2 nftables && rm -rf /var/lib/apt/lists/*
