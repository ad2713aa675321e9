using System.Text.Json.Nodes;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Guard;

/// <summary>R11: a database can resolve its own name to 127.0.0.1, which several products require at their first start.</summary>
public sealed class NetworkSettingsTests
{
    [Fact]
    public void A_name_with_an_explicit_address_gets_no_second_hosts_entry()
    {
        var body = JsonNode.Parse("""{ "HostConfig": { "ExtraHosts": ["web:10.0.0.2", "mongo:10.0.0.3"] } }""")!.AsObject();

        NetworkSettings.RemoveOverriddenHosts(
            body,
            JsonNode.Parse("""{ "HostConfig": { "ExtraHosts": ["mongo:127.0.0.1"] } }""")!.AsObject()
        );

        Assert.Equal("""["web:10.0.0.2"]""", body["HostConfig"]!["ExtraHosts"]!.ToJsonString());
    }
}
