# The defaults run the shop on one machine. The other services use this one as their seed.
spring.application.name: orders

server:
  address: 127.0.0.1
  port: 8080

shop.payment-time: 15m

kaiku:
  bus:
    network: shop
    data-centre: eu
    listen: 127.0.0.1:4001

management:
  endpoints.web.exposure.include: health, metrics
  endpoint.health:
    probes.enabled: true
    group.readiness.include: readinessState, kaiku
