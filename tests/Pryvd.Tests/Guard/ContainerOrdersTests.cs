using System.Text.Json;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Containers;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Guard;

/// <summary>Tests the JSON requests that the guard sends to a container engine.</summary>
public sealed class ContainerOrdersTests
{
    [Fact]
    public void Where_SELinux_is_on_folders_are_labelled_for_the_container_alone()
    {
        var order = new GuardContainerOrder
        {
            Order = new GuardOrder { Component = "core" },
            Mounts = { new GuardMount { Source = "/home/core/data", Target = "/data" }, new GuardMount { Source = "/files", Target = "/files", ReadOnly = true } },
        };

        var labelled = Host(order, hasLabels: true);
        Assert.Equal(["/home/core/data:/data:Z", "/files:/files:ro,Z"], labelled.GetProperty("Binds").EnumerateArray().Select(bind => bind.GetString()));
        Assert.Equal(JsonValueKind.Null, labelled.GetProperty("Mounts").ValueKind);

        order.Order.Part = "web";
        Assert.Equal("/home/core/data:/data:z", Host(order, hasLabels: true).GetProperty("Binds")[0].GetString());

        var plain = Host(order, hasLabels: false);
        Assert.Equal(["/data", "/files"], plain.GetProperty("Mounts").EnumerateArray().Select(mount => mount.GetProperty("Target").GetString()));
        Assert.Equal(JsonValueKind.Null, plain.GetProperty("Binds").ValueKind);
    }

    [Fact]
    public void What_a_file_asks_of_the_engine_joins_what_the_guard_asks()
    {
        var order = new GuardContainerOrder
        {
            Order = new GuardOrder { Component = "core" },
            Mounts = { new GuardMount { Source = "/home/core/data", Target = "/data" } },
            Settings = EngineSettings.Of(new Dictionary<string, IReadOnlyList<string>>
            {
                ["entrypoint"] = [],
                ["machine"] = ["/run/docker.sock:/run/docker.sock:ro"],
                ["labels"] = ["a=b=c", "alone"],
                ["ulimits"] = ["nofile=1024:2048", "nproc=-1"],
                ["tmpfs"] = ["/run", "/tmp:size=64m", "/run:size=1m"],
                ["devices"] = ["/dev/dri", "/dev/sda:/dev/xvda:r"],
                ["shm_size"] = ["134217728"],
                ["gpus"] = ["all"],
                ["privileged"] = ["true"],
            }),
        };

        var request = JsonElement.Parse(ContainerOrders.Json(order, "guard", "A=b", hasLabels: false));
        var host = request.GetProperty("HostConfig");
        Assert.Equal("[]", request.GetProperty("Entrypoint").GetRawText());
        Assert.Equal("""{"pryvd.guard":"guard","pryvd.instance":"core/0","a":"b=c","alone":""}""", request.GetProperty("Labels").GetRawText());
        Assert.Equal(["/data", "/run/docker.sock"], host.GetProperty("Mounts").EnumerateArray().Select(mount => mount.GetProperty("Target").GetString()));
        Assert.Equal("""[{"Name":"nofile","Soft":1024,"Hard":2048},{"Name":"nproc","Soft":-1,"Hard":-1}]""", host.GetProperty("Ulimits").GetRawText());
        Assert.Equal("""{"/run":"","/tmp":"size=64m"}""", host.GetProperty("Tmpfs").GetRawText());
        Assert.Equal(["/dev/dri /dev/dri rwm", "/dev/sda /dev/xvda r"], host.GetProperty("Devices").EnumerateArray().Select(device => string.Join(' ', device.EnumerateObject().Select(field => field.Value.GetString()))));
        Assert.Equal((134217728, -1, true), (host.GetProperty("ShmSize").GetInt64(), host.GetProperty("DeviceRequests")[0].GetProperty("Count").GetInt32(), host.GetProperty("Privileged").GetBoolean()));
    }

    [Fact]
    public void Every_setting_of_component_files_has_words_for_the_engine() => Assert.All(
        ContainerSettings.All.Where(setting => setting.Name is not (ContainerSettings.ReadOnlyData or ContainerSettings.Shares)),
        setting => Assert.True(Words(setting.Name, setting.Kind == ContainerSettingKind.List ? "1=1:1" : "1").Length > "{\"HostConfig\":{}}".Length, setting.Name));

    [Theory]
    [InlineData("machine", "/a:/b:ro,rslave", """{"Mounts":[{"Type":"bind","Source":"/a","Target":"/b","ReadOnly":true,"BindOptions":{"Propagation":"rslave"}}]}""")]
    [InlineData("gpus", "device=0,2", """{"DeviceRequests":[{"DeviceIDs":["0","2"],"Capabilities":[["gpu"]]}]}""")]
    [InlineData("security_opt", "systempaths=unconfined", """{"SecurityOpt":[],"MaskedPaths":[],"ReadonlyPaths":[]}""")]
    public void An_engine_hears_what_the_command_line_of_docker_would_say(string setting, string text, string said) =>
        Assert.Equal(said, JsonElement.Parse(Words(setting, text)).GetProperty("HostConfig").GetRawText());

    private static string Words(string setting, string text) => EngineSettings.Of(new Dictionary<string, IReadOnlyList<string>> { [setting] = [text] });

    private static JsonElement Host(GuardContainerOrder order, bool hasLabels) => JsonElement.Parse(ContainerOrders.Json(order, "guard", "A=b", hasLabels)).GetProperty("HostConfig");
}
