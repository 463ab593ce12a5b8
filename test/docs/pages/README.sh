run 'make dev'; says http://127.0.0.1:8000
run status; says '16384 of 16384 slots'
run 'make dev-down'
[ ! -e .dev/7000 ]
