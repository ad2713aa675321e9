using System.Text.Json.Nodes;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Guard;

/// <summary>R11: a database can resolve its own name to 127.0.0.1, which several products require at their first start.</summary>
public sealed class NetworkOrdersTests
{
    [Fact]
    public void A_name_with_an_address_of_its_own_leads_nowhere_else()
    {
        var body = JsonNode.Parse("""{ "HostConfig": { "ExtraHosts": ["web:10.0.0.2", "mongo:10.0.0.3"] } }""")!.AsObject();

        NetworkOrders.LeaveNames(body, JsonNode.Parse("""{ "HostConfig": { "ExtraHosts": ["mongo:127.0.0.1"] } }""")!.AsObject());

        Assert.Equal("""["web:10.0.0.2"]""", body["HostConfig"]!["ExtraHosts"]!.ToJsonString());
    }
}
