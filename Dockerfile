# An image with the release build of warren. docs/install.md explains its use.
FROM swift:6.3.1-bookworm AS build
WORKDIR /warren
COPY . .
RUN ./release

FROM debian:13-slim
COPY --from=build /warren/.build/dist/*.deb /tmp/
# ncurses-term describes the terminals that Debian's base system does not know.
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates ncurses-term /tmp/warren_*.deb \
    && rm -rf /tmp/warren_*.deb /var/lib/apt/lists/* \
    && useradd --create-home --uid 10001 warren
# Kubernetes needs a number to verify runAsNonRoot.
USER 10001
WORKDIR /home/warren
ENV LANG=C.UTF-8 TERM=xterm-256color
# A copy of messages on the container's own file system would be lost with it.
ENV WARREN_COPIES_NEED_VOLUME=1
ENTRYPOINT ["warren"]
CMD ["demo"]
