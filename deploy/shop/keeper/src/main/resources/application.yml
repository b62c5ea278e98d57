# The defaults run the only keeper of a shop on one machine.
spring.application.name: keeper

logging.level.org.apache.ratis: error

shop:
  data: data/keeper-${kaiku.bus.data-centre}
  keys: data/keys
  keepers: eu # the data centres that have a keeper

kaiku:
  bus:
    network: shop
    data-centre: eu
    listen: 127.0.0.1:0
    seeds: 127.0.0.1:4001
    key-file: ${shop.keys}/${kaiku.bus.data-centre}.key
    durable:
      keep: orders
      directory: ${shop.data}
    settings:
      durable.catalogue.enabled: true
      durable.topic.forward-live: true # for subscribers that cannot reach the publisher
