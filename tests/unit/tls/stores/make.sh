#!/bin/sh
# Makes the stores of test_stores.c again, with Java's keytool (17 or later) and openssl. The keys protect nothing.
set -eu
cd "$(dirname "$0")"
export LC_ALL=C.UTF-8
rm -f ./*.jks ./*.p12 ./*.jceks
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

issue() { # NAME, then further options of openssl req
    name=$1
    shift
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 36500 -subj "/CN=$name" \
        -keyout "$work/$name.key" -out "$work/$name.crt" "$@"
}
issue root
issue issuing -CA "$work/root.crt" -CAkey "$work/root.key"
issue server -CA "$work/issuing.crt" -CAkey "$work/issuing.key" -addext basicConstraints=CA:FALSE
cat "$work/root.crt" "$work/issuing.crt" >"$work/chain.crt"

export_server() {
    openssl pkcs12 -export -name server -inkey "$work/server.key" -in "$work/server.crt" \
        -certfile "$work/chain.crt" "$@"
}
export_server -passout pass:store-secret -out openssl.p12
export_server -passout pass: -out no-password.p12
# These two are seeds for the fuzzers.
export_server -passout pass: -keypbe NONE -certpbe NONE -nomac -out unencrypted.p12
issue unnamed -subj / -addext 'subjectAltName=DNS:a,IP:10.0.0.1,IP:::1,URI:spiffe://a/b,email:a@b'
openssl x509 -in "$work/unnamed.crt" -outform DER -out no-subject.der
openssl pkcs12 -export -nokeys -in "$work/chain.crt" -passout pass:store-secret -out certificates.p12
issue server-only -addext extendedKeyUsage=serverAuth
openssl pkcs12 -export -inkey "$work/server-only.key" -in "$work/server-only.crt" -passout pass:store-secret \
    -out server-only.p12

copy() {
    keytool -importkeystore -srckeystore openssl.p12 -srcstorepass store-secret -srcalias server "$@"
}
copy -destkeystore keys.p12 -deststoretype PKCS12 -deststorepass store-secret
copy -destkeystore legacy.p12 -deststoretype PKCS12 -deststorepass store-secret -J-Dkeystore.pkcs12.legacy
copy -destkeystore keys.jks -deststoretype JKS -deststorepass store-secret -destkeypass key-sécret
copy -destkeystore keys.jceks -deststoretype JCEKS -deststorepass store-secret

trust() {
    keytool -importcert -noprompt -alias root -file "$work/root.crt" -storepass store-secret "$@"
}
trust -keystore trust.p12 -storetype PKCS12
trust -keystore trust.jks -storetype JKS
trust -keystore keys.p12
trust -keystore keys.jks
