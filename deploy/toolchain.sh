#!/bin/sh
# Installs the compilers that Millrace needs into FOLDER, for a system whose own are older. Put FOLDER/bin first on the
# PATH afterwards. The programs that they build use the system's C library, and do not need FOLDER.
#
#   deploy/toolchain.sh FOLDER          GCC 16, CMake 4.4 and Python 3.14, from conda-forge
#   deploy/toolchain.sh FOLDER tests    also what the tests' clients need: Java 25, Node.js 26, Go 1.27 and Maven 3.10
#
# It needs the package python3-venv or micromamba, and for `tests` curl.
set -eu
case "$#:${2:-}" in
1: | 2:tests) ;;
*) echo "usage: deploy/toolchain.sh FOLDER [tests]" >&2; exit 2 ;;
esac
folder=$(realpath -m "$1")
conda=$folder/conda
machine=$(uname -m)

# The compiler has a folder of its own, so that it does not link the libraries that the other tools bring.
"$(dirname "$0")/conda_forge.sh" "$folder/gcc" "gxx_impl_linux-${machine#x86_}=16"
# shellcheck disable=SC2086
"$(dirname "$0")/conda_forge.sh" "$conda" cmake=4.4 python=3.14 ${2:+openjdk=25 nodejs=26}

# By itself, conda-forge's GCC uses a C library of its own, and gives each program a search path to its folder.
# Without that path, a program must contain the sanitizers' runtime.
sed -i 's/%{!static:-rpath [^}]*}//' "$folder"/gcc/lib/gcc/*/*/specs
mkdir -p "$folder/bin"
for name in cc c++ gcc g++; do
    cat >"$folder/bin/$name" <<END
#!/bin/sh
exec "$folder/gcc/bin/$machine-conda-linux-gnu-$name" --sysroot=/ -B/usr/lib/$machine-linux-gnu \\
    -static-libasan -static-libubsan -static-libtsan "\$@"
END
    chmod +x "$folder/bin/$name"
done
ln -sf "$conda/bin/cmake" "$conda/bin/ctest" "$conda/bin/python3" "$folder/bin"
[ $# = 2 ] || exit 0

go=v0.0.1-go1.27.5.linux-$(dpkg --print-architecture)
maven=3.10.3
curl -fsSL -o "$folder/go.zip" "https://proxy.golang.org/golang.org/toolchain/@v/$go.zip"
"$conda/bin/python3" -m zipfile -e "$folder/go.zip" "$folder"
rm "$folder/go.zip"
go=$folder/golang.org/toolchain@$go
chmod -R +x "$go/bin" "$go/pkg/tool"
curl -fsSL "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$maven/apache-maven-$maven-bin.tar.gz" |
    tar -xz -C "$folder"
ln -sf "$go/bin/go" "$folder/apache-maven-$maven/bin/mvn" "$conda/bin/java" "$conda/bin/javac" "$conda/bin/keytool" \
    "$conda/bin/node" "$conda/bin/npm" "$conda/bin/npx" "$folder/bin"
