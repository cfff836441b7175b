module skiff.example/skifftest

go 1.27.0
