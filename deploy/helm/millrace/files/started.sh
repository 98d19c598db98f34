# The first hook of a change. It shows that the image can start, within a deadline that would be too short for a drain.
# shellcheck shell=sh
millrace --version
