cluster
run http-port
prints ok curl --silent --noproxy '*' http://10.0.0.1:8000/livez
run doctor
reach top
enter "timeout --foreground --signal INT 3 $command" 124; says 10.0.0.3:7000
run support-bundle; says wrote
run events; says 'has joined'
block 'HOTKEYS START' | redis-cli -e -h 10.0.0.1 -p 7000 | prints tracking-active cat
