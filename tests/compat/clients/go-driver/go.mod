module skiff.test/driver

go 1.27.0
