module skiff.example/skifftest

go 1.21
