using System.Text.Json;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Containers;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Guard;

/// <summary>Tests the JSON requests that the guard sends to a container engine.</summary>
public sealed class ContainerRequestsTests
{
    [Fact]
    public void Where_SELinux_is_on_folders_are_labelled_for_the_container_alone()
    {
        var container = new GuardContainerOrder
        {
            Order = new GuardOrder { Component = "core" },
            Mounts =
            {
                new GuardMount { Source = "/home/core/data", Target = "/data" },
                new GuardMount
                {
                    Source = "/files",
                    Target = "/files",
                    ReadOnly = true,
                },
            },
        };

        var labelled = Host(container, hasLabels: true);
        Assert.Equal(
            ["/home/core/data:/data:Z", "/files:/files:ro,Z"],
            labelled.GetProperty("Binds").EnumerateArray().Select(bind => bind.GetString())
        );
        Assert.Equal(JsonValueKind.Null, labelled.GetProperty("Mounts").ValueKind);

        container.Order.Part = "web";
        Assert.Equal("/home/core/data:/data:z", Host(container, hasLabels: true).GetProperty("Binds")[0].GetString());

        var plain = Host(container, hasLabels: false);
        Assert.Equal(
            ["/data", "/files"],
            plain.GetProperty("Mounts").EnumerateArray().Select(mount => mount.GetProperty("Target").GetString())
        );
        Assert.Equal(JsonValueKind.Null, plain.GetProperty("Binds").ValueKind);
    }

    [Theory]
    [InlineData("/home/a", "/a,source=/other", false, "rw")]
    [InlineData("/home/a,z", "/a", true, "ro")]
    public void A_path_with_a_comma_is_not_sent_where_podman_reads_it_as_options(
        string source,
        string target,
        bool isReadOnly,
        string options
    )
    {
        var mount = new GuardMount
        {
            Source = source,
            Target = target,
            ReadOnly = isReadOnly,
        };

        var host = Host(new GuardContainerOrder { Order = new GuardOrder(), Mounts = { mount } }, hasLabels: false);

        Assert.Empty(host.GetProperty("Mounts").EnumerateArray());
        Assert.Equal($"{source}:{target}:{options}", host.GetProperty("Binds")[0].GetString());
    }

    [Fact]
    public void Settings_of_the_component_file_are_merged_with_those_of_the_guard()
    {
        var container = new GuardContainerOrder
        {
            Order = new GuardOrder { Component = "core" },
            Mounts =
            {
                new GuardMount { Source = "/home/core/data", Target = "/data" },
            },
            Settings = EngineSettings.ToJson(
                new Dictionary<string, IReadOnlyList<string>>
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
                }
            ),
        };

        var request = JsonElement.Parse(ContainerRequests.Json(container, "guard", "A=b", hasSeLinux: false));
        var host = request.GetProperty("HostConfig");
        Assert.Equal("[]", request.GetProperty("Entrypoint").GetRawText());
        Assert.Equal(
            """{"pryvd.guard":"guard","pryvd.instance":"core/0","a":"b=c","alone":""}""",
            request.GetProperty("Labels").GetRawText()
        );
        Assert.Equal(
            ["/data", "/run/docker.sock"],
            host.GetProperty("Mounts").EnumerateArray().Select(mount => mount.GetProperty("Target").GetString())
        );
        Assert.Equal(
            """[{"Name":"nofile","Soft":1024,"Hard":2048},{"Name":"nproc","Soft":-1,"Hard":-1}]""",
            host.GetProperty("Ulimits").GetRawText()
        );
        Assert.Equal("""{"/run":"","/tmp":"size=64m"}""", host.GetProperty("Tmpfs").GetRawText());
        Assert.Equal(
            ["/dev/dri /dev/dri rwm", "/dev/sda /dev/xvda r"],
            host.GetProperty("Devices")
                .EnumerateArray()
                .Select(device => string.Join(' ', device.EnumerateObject().Select(field => field.Value.GetString())))
        );
        Assert.Equal(
            (134217728, -1, true),
            (
                host.GetProperty("ShmSize").GetInt64(),
                host.GetProperty("DeviceRequests")[0].GetProperty("Count").GetInt32(),
                host.GetProperty("Privileged").GetBoolean()
            )
        );
    }

    [Fact]
    public void Every_container_setting_is_translated_for_the_engine() =>
        Assert.All(
            ContainerSettings.All.Where(setting =>
                setting.Name
                    is not (
                        ContainerSettings.ReadOnlyData
                        or ContainerSettings.NoCopy
                        or ContainerSettings.Shares
                        or ContainerSettings.Caches
                    )
            ),
            setting =>
                Assert.True(
                    EngineJson(setting.Name, setting.Kind == ContainerSettingKind.List ? "1=1:1" : "1").Length
                        > "{\"HostConfig\":{}}".Length,
                    setting.Name
                )
        );

    [Theory]
    [InlineData(
        "machine",
        "/a:/b:ro,rslave",
        """{"Mounts":[{"Type":"bind","Source":"/a","Target":"/b","ReadOnly":true,"BindOptions":{"Propagation":"rslave"}}]}"""
    )]
    [InlineData("gpus", "device=0,2", """{"DeviceRequests":[{"DeviceIDs":["0","2"],"Capabilities":[["gpu"]]}]}""")]
    [InlineData("security_opt", "systempaths=unconfined", """{"SecurityOpt":[],"MaskedPaths":[],"ReadonlyPaths":[]}""")]
    public void Settings_are_translated_as_the_docker_CLI_would_translate_them(string setting, string text, string expected) =>
        Assert.Equal(expected, JsonElement.Parse(EngineJson(setting, text)).GetProperty("HostConfig").GetRawText());

    [Theory]
    [InlineData(0, "null")]
    [InlineData(50, "50")]
    public void A_container_without_a_process_limit_gets_that_of_the_engine(int tasks, string expected)
    {
        var container = new GuardContainerOrder
        {
            Order = new GuardOrder { Component = "core" },
            Tasks = tasks,
        };

        Assert.Equal(expected, Host(container, hasLabels: false).GetProperty("PidsLimit").GetRawText());
    }

    private static string EngineJson(string setting, string text) =>
        EngineSettings.ToJson(new Dictionary<string, IReadOnlyList<string>> { [setting] = [text] });

    private static JsonElement Host(GuardContainerOrder container, bool hasLabels) =>
        JsonElement.Parse(ContainerRequests.Json(container, "guard", "A=b", hasLabels)).GetProperty("HostConfig");
}
