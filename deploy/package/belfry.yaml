# The settings of the systemd units. A key is the name of a flag, with _ for -;
# "belfry scheduler --help-all" lists the flags. Every user can read this file, so put
# passwords into files of their own.
#
# brokers: [kafka-1:9092, kafka-2:9092, kafka-3:9092]
# tls: true
# sasl_mechanism: SCRAM-SHA-512
# sasl_user: belfry
# sasl_password_file: /etc/belfry/kafka-password
