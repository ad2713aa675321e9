using Pryvd.Network;

namespace Pryvd.Tests.Networking;

public sealed class EngineRulesetTests
{
    private const string Docker = """
        *nat
        :PREROUTING ACCEPT [0:0]
        :DOCKER - [0:0]
        -A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
        -A POSTROUTING -s 10.8.0.0/24 -j MASQUERADE
        -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
        -A DOCKER ! -i docker0 -p tcp -m tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:80
        COMMIT
        *filter
        :FORWARD DROP [0:0]
        :DOCKER - [0:0]
        :DOCKER-USER - [0:0]
        :own - [0:0]
        -A INPUT -j own
        -A FORWARD -j DOCKER-USER
        -A FORWARD -o docker0 -j DOCKER
        -A DOCKER -d 172.17.0.2/32 -p tcp -m tcp --dport 80 -j ACCEPT
        -A DOCKER-USER -s 192.0.2.1/32 -j DROP
        -A own -j ACCEPT
        COMMIT
        """;

    private const string Reloaded = """
        *filter
        :DOCKER-USER - [0:0]
        -A FORWARD -j REJECT
        -A DOCKER-USER -s 192.0.2.2/32 -j DROP
        COMMIT
        *nat
        -A POSTROUTING -s 10.9.0.0/24 -j MASQUERADE
        COMMIT
        """;

    [Fact]
    public void Only_the_rules_of_the_engine_are_restored_and_its_filters_come_first()
    {
        Assert.Equal((true, false), (EngineRuleset.HasTranslations(Docker), EngineRuleset.HasTranslations(Reloaded)));
        Assert.Equal(
            """
            *filter
            :DOCKER - [0:0]
            -A DOCKER -d 172.17.0.2/32 -p tcp -m tcp --dport 80 -j ACCEPT
            -I FORWARD -o docker0 -j DOCKER
            -I FORWARD -j DOCKER-USER
            COMMIT
            *nat
            :DOCKER - [0:0]
            -A DOCKER ! -i docker0 -p tcp -m tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:80
            -I POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
            -I PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
            COMMIT

            """,
            EngineRuleset.Restoration(Docker, Reloaded)
        );
    }

    [Fact]
    public void The_operators_limits_for_published_ports_come_back_with_the_ports() =>
        Assert.Contains(
            "-A DOCKER-USER -s 192.0.2.1/32 -j DROP",
            EngineRuleset.Restoration(Docker, ""),
            StringComparison.Ordinal
        );
}
