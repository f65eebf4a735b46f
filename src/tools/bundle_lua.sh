#!/bin/sh

# Joins the Lua files of a folder into the body of the Redis function library.
#
#   bundle_lua.sh FOLDER text    the body itself
#   bundle_lua.sh FOLDER asm     the same, as C strings for the assembler; they
#                                name the files, so edits need no new run
#   bundle_lua.sh FOLDER map     each file's first and last line in the library
#   bundle_lua.sh FOLDER LINE    the file and line of "user_function:LINE"

set -eu

LC_ALL=C
export LC_ALL

folder=${1:-}
mode=${2:-}

# A module gets local copies of the most used globals, which are faster.
globals='ipairs, pairs, pcall, tonumber, type, unpack'

# Lines so far: the module puts "#!lua name=..." and "local P = ..." first.
lines=2


emit_line() {
    case $mode in
        text) printf '%s\n' "$1" ;;
        asm)  printf '".ascii \\"%s\\\\n\\"\\n"\n' "$1" ;;
        *)    lines=$((lines + 1)) ;;
    esac
}


emit_file() {
    case $mode in
        text) cat "$folder/$1" ;;
        asm)  printf '".incbin \\"%s\\"\\n"\n' "$folder/$1" ;;
        *)
            first=$((lines + 1))
            lines=$((lines + $(wc -l < "$folder/$1")))

            if [ "$mode" = map ]; then
                echo "$first $lines redis/$1"

            elif [ "$mode" -ge "$first" ] && [ "$mode" -le "$lines" ]; then
                echo "redis/$1:$((mode - first + 1))"
                exit
            fi
            ;;
    esac

    emit_line ''        # the file may lack its last newline
}


case $mode in
    text | asm | map) ;;
    '' | *[!0-9]*)
        echo "usage: $0 FOLDER text|asm|map|LINE" >&2
        exit 2
        ;;
esac

emit_line 'local sources = {'

for path in "$folder"/*/*.lua; do
    file=${path#"$folder"/}
    name=${file%.lua}

    emit_line "{ name = '${name%/*}.${name#*/}', run = function(require, ...)"
    emit_line "local $globals = $globals"
    emit_file "$file"
    emit_line 'end },'
done

emit_line '} local function manifest()'
emit_file functions.lua
emit_line 'end local function loader(...)'
emit_file loader.lua
emit_line 'end loader(P, manifest(), sources)'

case $mode in
    [0-9]*)
        echo "$0: line $mode of the library is in no file" >&2
        exit 1
        ;;
esac
