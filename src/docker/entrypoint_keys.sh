# Part of queues-entrypoint: creates the secret and the keys in a directory.

# shellcheck shell=bash

enter() {
    [[ -d $1 && -w $1 ]] || die "$1 is not a directory that user $(id -u) can write"

    cd "$1" || exit
}

# create_key LIST KEY_FILE [FLAG]: gives the principal "admin" a new key in LIST,
# and keeps the lines of other principals. Each file appears whole, so an
# interrupted run can be repeated.

create_key() {
    local field=2

    [ "${3-}" != --sqs ] || field=3

    rm -f "$2"

    {
        [ ! -e "$1" ] || awk -v field=$field '/^#/ || $field != "admin"' "$1"
        queuectl -q keys create admin --permissions '*' --resources '*' \
            --secret-file "$2" "${@:3}"
    } >"$1.new"

    mv "$1.new" "$1"
}

# The output may be kept as a log, so it shows the API key only when that is new.

setup() {
    local key="in $PWD/key" sqs_url=${QUEUES_SQS_URL:-http://127.0.0.1:9324}

    [ -e key ] || key='(removed)'

    if [ ! -s secret ]; then
        head -c 48 /dev/urandom | base64 >secret.new
        mv secret.new secret
    fi

    if [[ ! -s keys || ${1-} == replace ]]; then
        create_key keys key
        key=$(<key)
    fi

    if [[ ! -s sqs_credentials || ${1-} == replace ]]; then
        create_key sqs_credentials aws.new --sqs
        rm aws.new
    fi

    awk -v url="$sqs_url" '!/^#/ && $3 == "admin" {
        print "export AWS_ENDPOINT_URL_SQS=" url
        print "export AWS_ACCESS_KEY_ID=" $1
        print "export AWS_SECRET_ACCESS_KEY=" $2
        print "export AWS_REGION=us-east-1 AWS_DEFAULT_REGION=us-east-1"
    }' sqs_credentials >sqs.env

    echo "Base URL  $QUEUES_URL"
    echo "API key   $key"
    echo "Dashboard $QUEUES_URL/dashboard/"
    echo "Project   $QUEUES_PROJECT"
    echo "SQS       $sqs_url, with the variables in $PWD/sqs.env"
}
