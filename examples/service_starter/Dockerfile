# Compiling little_raft's engine takes about 2.4 GB of memory, so give the builder at least 4 GB. It needs BuildKit, which is
# the default since Docker 23.
FROM debian:12-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends binutils ca-certificates ccache git libc6-dev make \
    libasio-dev libssl-dev libfmt-dev libboost-dev nlohmann-json3-dev doctest-dev
# Debian's GCC and CMake are too old. The compiler's options let it use Debian's libraries, and ar comes from binutils.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN micromamba create -y -p /opt/gcc -c conda-forge gxx=16 && micromamba create -y -p /opt/cmake -c conda-forge cmake=4.4
ENV PATH=/opt/cmake/bin:$PATH
WORKDIR /src
COPY . .
# The git URL of little_raft, unless CMakeLists.txt has the URL. The build sees only this folder, so a local clone must be
# inside it, as in file:///src/little_raft.
ARG LITTLE_RAFT
# The compiler cache outlives each build, so an edit recompiles only your own files.
RUN --mount=type=cache,target=/ccache export CCACHE_DIR=/ccache && system=$(uname -m)-linux-gnu && \
    export CXX="/opt/gcc/bin/g++ --sysroot=/ -B/usr/lib/$system -idirafter /usr/include/$system" && \
    cmake -B build -DCMAKE_BUILD_TYPE=Release -DCMAKE_CXX_COMPILER_LAUNCHER=ccache ${LITTLE_RAFT:+"-DLITTLE_RAFT=$LITTLE_RAFT"} && \
    cmake --build build -j 2 --target jobs

FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends libfmt9 libssl3 && rm -rf /var/lib/apt/lists/*
# A new Docker volume takes its owner from this directory.
RUN install -d -o 10001 -g 10001 /data
# The program looks for the compiler's runtime libraries where they were at build time.
COPY --from=build /opt/gcc/lib/libstdc++.so.6 /opt/gcc/lib/libgcc_s.so.1 /opt/gcc/lib/
COPY --from=build /src/build/jobs /usr/local/bin/jobs
USER 10001:10001
ENTRYPOINT ["jobs"]
