# The tests of the file system's calls, on the kernels that users have.
.PHONY: check-kernels
check-kernels:
	@sh regress/deps.sh kernels
	@+$(MAKE) --no-print-directory all
	@sh regress/interop/kernels.sh $(O)
