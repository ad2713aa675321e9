using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>S2: a component registers users on its own, and its users hook reports them to the cluster.</summary>
public sealed class RegisteredUserTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "S2")]
    public async Task S2_the_cluster_learns_of_users_who_registered_with_an_instance_and_does_not_move_known_users()
    {
        await Nodes.FormOneAsync();
        var (users, file) = (Nodes[0].PathOf("users"), Nodes[0].PathOf("shop.yaml"));

        // The hook returns two names at a time, so that the node has to call it again.
        await File.WriteAllTextAsync(users, "ana\nben\ncarl@example.com\nno name\n");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: shop
            count: 2
            command: [sleep, "1000"]
            hooks:
              users: [sh, -c, 'test "$PRYVD_ORDINAL" = 0 || exit 0; awk -v since="$PRYVD_SINCE" "\$0 > since" {{users}} | head -n 2']
            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "30s")).Ok();
        (await Nodes[0].Cli("user", "add", "zoe", "--component", "shop", "--to", "shop/1")).Ok();

        await Until.Holds("all are known", async () =>
            await HomeAsync("ana") == "shop/0"
            && await HomeAsync("ben") == "shop/0"
            && await HomeAsync("carl@example.com") == "shop/0"
        );
        await File.AppendAllTextAsync(users, "zoe\nzora\n");
        await Until.Holds("the next one is known, too", async () => await HomeAsync("zora") == "shop/0");
        Assert.Equal("shop/1", await HomeAsync("zoe"));
    }

    /// <summary>Listing many users takes time, so a user can be removed during the listing.</summary>
    [Fact]
    [Trait("requirement", "S9")]
    public async Task S9_a_user_who_is_removed_while_a_component_lists_its_users_does_not_come_back()
    {
        await Nodes.FormOneAsync();
        var (users, slow, file) = (Nodes[0].PathOf("users"), Nodes[0].PathOf("slow"), Nodes[0].PathOf("shop.yaml"));
        await File.WriteAllTextAsync(users, "ana\nben\n");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: shop
            command: [sleep, "1000"]
            hooks:
              users: [sh, -c, 'names=$(awk -v since="$PRYVD_SINCE" "\$0 > since" {{users}}); while [ -e {{slow}} ]; do : >{{slow}}.begun; sleep 0.1; done; echo "$names"']
            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "30s")).Ok();
        await Until.Holds("both are known", async () => await HomeAsync("ana") is not null && await HomeAsync("ben") is not null);

        await File.WriteAllTextAsync(slow, "");
        await Until.Holds("the component lists them again", () => Task.FromResult(File.Exists($"{slow}.begun")));
        await File.WriteAllTextAsync(users, "ben\nzora\n");
        (await Nodes[0].Cli("user", "remove", "ana")).Ok();
        File.Delete(slow);
        await Until.Holds("a later list is there", async () => await HomeAsync("zora") is not null);
        Assert.Null(await HomeAsync("ana"));
    }

    private async Task<string?> HomeAsync(string user) =>
        await Nodes[0].CliJson("user", "show", user) is { ExitCode: 0 } shown
            ? shown.Json.GetProperty("homes")[0].GetProperty("instance").GetString()
            : null;
}
