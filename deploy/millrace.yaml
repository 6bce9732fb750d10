# The server's configuration. 'millrace config docs' explains every setting;
# 'millrace config check --config /etc/millrace/millrace.yaml' validates this file.
log.dirs: /var/lib/millrace
listeners: 127.0.0.1:9092
http.listeners: 127.0.0.1:8083

# The defaults of new pipelines, sources and views. Without this setting they are those of release 0.6.
# compatibility: "0.7"

# Connectors, each under its name with Debezium's properties. Keep the password in a separate file:
# connectors:
#   shop:
#     topic.prefix: shop
#     database.hostname: 127.0.0.1
#     database.user: cdc
#     database.password: ${file:/etc/millrace/shop.password}
#     database.dbname: shop
#     slot.name: shop
#     publication.name: shop
