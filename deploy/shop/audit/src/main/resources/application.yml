# The defaults run the shop on one machine.
spring.application.name: audit

shop.data: data/audit

server:
  address: 127.0.0.1
  port: 8081

kaiku:
  bus:
    network: shop
    data-centre: eu
    listen: 127.0.0.1:0
    seeds: 127.0.0.1:4001

management:
  endpoints.web.exposure.include: health, metrics
  endpoint.health:
    probes.enabled: true
    group.readiness.include: readinessState, kaiku
