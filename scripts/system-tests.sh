#!/bin/sh
# Prints the arguments of go test that select the system tests: the tests in files with the build tag "system".
# Many packages also have other tests, which `make test` runs. The arguments are the files and directories to search.
set -eu
files=$(git grep --untracked -l '^//go:build system' -- "$@" | grep '_test\.go$')
# Unquoted: a list of paths without spaces.
# shellcheck disable=SC2086
tests=$(sed -n 's/^func \(Test[A-Za-z0-9_]*\)(t .*/\1/p' $files | sort -u | paste -s -d '|')
packages=$(printf '%s\n' "$files" | sed 's|^|./|; s|/[^/]*$||' | sort -u)
# The packages in internal/test take longest and start first, so that none of them runs alone at the end.
echo "-run ^($tests)\$" $(echo "$packages" | grep '^./internal/test/') $(echo "$packages" | grep -v '^./internal/test/')
