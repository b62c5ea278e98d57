# The defaults run the shop on one machine. The HTTP port serves only the actuator.
spring.application.name: billing

server:
  address: 127.0.0.1
  port: 0

shop.decided-in: eu # the site of the only keeper; empty for a group that spans several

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
