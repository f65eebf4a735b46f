# Bash completion for queuectl. bash-completion loads it from
# /usr/share/bash-completion/completions/queuectl; or source it in ~/.bashrc.
# Commands and flags come from queuectl --help.
# Resource names come from the server, if it responds within 2 seconds.

# Prints a line of "--flag,-f VALUE" for each flag in a help text.

_queuectl_flags() {
    sed -nE 's/^  ((-.), |    )(--[a-z-]+)( [^ ]+)?  .*/\3,\2\4/p' <<< "$1"
}

# Prints the first word of each command in the main help text, or the second
# word for the commands of a group.

_queuectl_commands() {
    sed -nE "s/^  ${2-}([a-z][a-z-]*)( [a-z-]+)?  .*/\1/p" <<< "$1" | sort -u
}

# Prints the kind of value that a flag of a help text takes, or nothing if it
# takes none.

_queuectl_value() {
    local names value

    while read -r names value; do
        [[ ,$names, == *,"$2",* ]] || continue

        case ${names%,*}/$value in
            */)             ;;
            */FILE)         echo file ;;
            */QUEUE)        echo queues ;;
            */TOPIC)        echo topics ;;
            */*'|'*)        echo "${value//|/ }" ;;
            --snapshot/*)   echo snapshots ;;
            --state/*)      echo visible inFlight delayed running retrying ;;
            --format/*)     echo batch raw ;;
            --color/*)      echo auto always never ;;
            --if-exists/*)  echo replace keep keepUnfinished ;;
            --on-expiry/*)  echo dead-letter delete ;;
            *)              echo any ;;
        esac
    done < <(_queuectl_flags "$1")
}

# Lists resource names of one kind, using the settings on the command line.
# Partitions need a log name; groups are limited to a log if one is named.

_queuectl_names() {
    local kind=$2 list=("$2" list --names)

    case $kind in
        queues)
            list+=(--prefix "$3") ;;
        groups)
            list=(logs groups --names --limit 100)
            [ -z "$4" ] || list+=("$4") ;;
        partitions)
            [ -n "$4" ] || return
            list=(logs get "$4" --names --partitions 100) ;;
    esac

    "$1" "${@:5}" "${list[@]}" --quiet --timeout 2 --connect-timeout 2 \
        --retries 0 2>/dev/null
}

# Offers the lines of stdin that begin with a word, quoted. A log name can be
# any text, which compgen -W would expand.

_queuectl_offer() {
    local name quoted

    while IFS= read -r name; do
        printf -v quoted %q "$name"
        [[ $name != "$1"* && $quoted != "$1"* ]] || COMPREPLY+=("$quoted")
    done
}

_queuectl() {
    local current=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD-1]}
    local group= command= arguments=0 i word value log=
    local program=${COMP_WORDS[0]/#\~\//$HOME/} help
    local -a settings=()

    help=$("$program" --help 2>/dev/null)
    COMPREPLY=()

    for ((i = 1; i < COMP_CWORD; i++)); do
        word=${COMP_WORDS[i]}

        if [[ $word == -* ]]; then
            if [ -n "$(_queuectl_value "$help" "$word")" ]; then
                case $word in
                    --endpoint|-e|--project|-p|--key-file|-k|--key|--config|-c|\
                    --cacert)
                        settings+=("$word" "${COMP_WORDS[i+1]}") ;;
                esac
                ((i++))
            fi

        elif [ -n "$command" ]; then
            ((arguments++))

            # the log that the command line names

            case $command/$arguments in
                'logs seek/2'|'logs push/1'|'logs pop/1'|'logs messages/1'|\
                'logs dead/1'|'logs purge-dead/1')
                    log=${word//\\/} ;;
            esac

        else
            case $group$word in
                queues|messages|subscriptions|logs|topics|subs|snapshots|\
                gates|backlog|keys|config)
                    group="$word " ;;
                *)  command=$group$word
                    help=$("$program" $group "$word" --help 2>/dev/null) ;;
            esac
        fi
    done

    value=
    [[ $before != -* ]] || value=$(_queuectl_value "$help" "$before")

    case $command/$before in
        'logs '*/--group|'logs '*/-g)   value=groups ;;
        'logs '*/--partition)           value=partitions ;;
        peek/--state|peek/-s|'messages search'/--state|'messages search'/-s)
            value+=' finished' ;;
        'messages run-now'/--state|'messages run-now'/-s)
            value='retrying delayed' ;;
    esac

    if [ -z "$value" ] && [[ $current == -* ]]; then
        _queuectl_offer "$current" < <(_queuectl_flags "$help" | cut -d, -f1)
        return
    fi

    if [ -z "$value" ]; then
        case $group$command in
            '')
                _queuectl_offer "$current" < <(_queuectl_commands "$help"
                                               echo help) ;;
            *' ')
                _queuectl_offer "$current" < <(_queuectl_commands "$help" "$group") ;;
            *'config set'|*'config unset'|*'config get')
                [ $arguments -gt 0 ] \
                    || value='endpoint project key key-file cacert' ;;
            *'queues get'|*'queues update'|*'queues delete'|*'queues purge'|\
            *'queues pause'|*'queues resume'|'messages '?*|\
            *'queues history'|*'queues workers'|*'queues run-schedule'|\
            *'queues redrive'|'subscriptions '[!l]*|send|receive|drain|peek)
                [ $arguments -gt 0 ] || value=queues ;;
            *'topics get'|*'topics update'|*'topics delete'|\
            *'topics subscriptions'|*'topics publish'|*'topics subscribe')
                [ $arguments -gt 0 ] || value=topics ;;
            *'gates get'|*'gates update'|*'gates pause'|*'gates resume')
                [ $arguments -gt 0 ] || value=gates ;;
            *'subs push-to')
                case $arguments in
                    0) value=subs ;;
                    1) value=none ;;
                esac ;;
            *'snapshots get'|*'snapshots delete')
                [ $arguments -gt 0 ] || value=snapshots ;;
            *'subs '[a-z]*|*'snapshots create')
                [ $arguments -gt 0 ] || value=subs ;;
            *'logs group'|*'logs seek'|*'logs delete-group')
                case $arguments$command in
                    0*)                     value=groups ;;
                    1*)                     value=logs ;;
                esac ;;
            *'logs configure'|*'logs get'|*'logs delete'|\
            *'logs push'|*'logs pop'|*'logs groups'|*'logs messages'|\
            *'logs dead'|*'logs retry'|*'logs purge-dead')
                [ $arguments -gt 0 ] || value=logs ;;
        esac
    fi

    case $value in
        file)
            COMPREPLY=($(compgen -f -- "$current")) ;;
        queues|gates|topics|subs|snapshots|logs|groups|partitions)
            _queuectl_offer "$current" < <(_queuectl_names "$program" \
                "$value" "$current" "$log" "${settings[@]}") ;;
        any|'')
            ;;
        *)
            COMPREPLY=($(compgen -W "$value" -- "$current")) ;;
    esac
}

complete -F _queuectl queuectl
