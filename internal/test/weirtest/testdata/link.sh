# Runs a tool of Go's for go build -toolexec. The linker gets another package time: the compiled one at $WEIRTEST_TIME.
case $1 in
*/link)
	for arg; do
		[ "$before" = -importcfg ] && sed -i "s|^packagefile time=.*|packagefile time=$WEIRTEST_TIME|" "$arg"
		before=$arg
	done
	;;
esac
exec "$@"
