#!/usr/bin/env bash
# Each command and option of the release is in the help. A line of commands.txt has a command and its options.
# Needs: python3
source "$(dirname "$0")/files/common.bash"

# shellcheck disable=SC2086 # a command and its options are several words
while IFS=: read -r command options; do
  millrace $command --help > help.txt < /dev/null || echo "$command fails"
  grep -qF "millrace $command" help.txt || echo "$command is missing"
  tr -s ' ,\n' '\n' < help.txt | sort -u | comm -13 - <(printf '%s\n' $options | sort -u | sed '/^$/d') |
    sed "s/^/$command lacks /"
  echo "checked $command"
done < "$OWN_FILES/commands.txt"
