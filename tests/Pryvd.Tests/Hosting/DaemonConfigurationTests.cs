using Pryvd.Hosting;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Hosting;

public sealed class DaemonConfigurationTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    [Fact]
    public void A_flag_overrides_a_variable_which_overrides_the_file()
    {
        var file = Write("group: from-file\nname: from-file\ndatacenter: from-file\n");
        var flags = new Dictionary<string, IReadOnlyList<string>> { ["name"] = ["from-flag"] };
        var environment = new Dictionary<string, string> { ["PRYVD_NAME"] = "from-env", ["PRYVD_GROUP"] = "from-env" };

        var options = DaemonConfiguration.Load(file, flags, environment.GetValueOrDefault).Options!;

        Assert.Equal(("from-flag", "from-env", "from-file"), (options.Name, options.Group, options.Datacenter));
    }

    [Fact]
    public void Variables_can_give_comma_separated_lists_and_the_path_of_the_file()
    {
        var environment = new Dictionary<string, string>
        {
            ["PRYVD_CONFIG"] = Write("name: n1\n"),
            ["PRYVD_PEERS"] = "n1, n2:99",
            ["PRYVD_TAGS"] = "a=1,b=2",
        };

        var options = DaemonConfiguration.Load(null, NoFlags, environment.GetValueOrDefault).Options!;

        Assert.Equal("n1", options.Name);
        Assert.Equal([new("n1", 7411), new("n2", 99)], options.Peers);
        Assert.Equal("2", options.Tags["b"]);
    }

    [Fact]
    public void A_file_that_Windows_saved_is_read_and_one_in_an_old_code_page_is_refused()
    {
        File.WriteAllText(folder.In("utf16.yaml"), "# Köln\r\nname: n1\r\n", System.Text.Encoding.Unicode);
        Assert.Equal("n1", DaemonConfiguration.Load(folder.In("utf16.yaml"), NoFlags, _ => null).Options!.Name);

        File.WriteAllText(folder.In("latin1.yaml"), "name: n1\ndatacenter: Köln\n", System.Text.Encoding.Latin1);
        Assert.Contains(
            "not UTF-8 text: see line 2",
            Assert.Single(DaemonConfiguration.Check(folder.In("latin1.yaml")).Errors).Message
        );
    }

    [Fact]
    public void A_relative_path_is_accepted_on_the_command_line_and_rejected_in_the_file()
    {
        var flags = new Dictionary<string, IReadOnlyList<string>> { ["data_dir"] = ["data"] };
        Assert.Equal(Path.GetFullPath("data"), DaemonConfiguration.Load(Write("name: a\n"), flags, _ => null).Options!.DataDir);

        Assert.Contains("absolute", Assert.Single(DaemonConfiguration.Check(Write("data_dir: data\n")).Errors).Message);
    }

    [Fact]
    public void An_error_names_its_source()
    {
        var environment = new Dictionary<string, string> { ["PRYVD_LISTEN"] = "x" };
        var flags = new Dictionary<string, IReadOnlyList<string>> { ["tags"] = ["x"] };
        var file = Write("\nlog_level: loud\n");

        var errors = DaemonConfiguration.Load(file, flags, environment.GetValueOrDefault).Errors;

        Assert.Equal(["PRYVD_LISTEN", "--tag", $"{file}:2:12"], errors.Select(p => p.Where));
    }

    [Fact]
    public void An_explicitly_named_file_must_exist() =>
        Assert.Contains("cannot be read", Assert.Single(DaemonConfiguration.Check(folder.In("none.yaml")).Errors).Message);

    [Fact]
    public void Checking_a_good_file_finds_nothing() =>
        Assert.Empty(DaemonConfiguration.Check(Write("name: a\ntags: {disk: ssd}\n")).Errors);

    [Fact]
    public void Flags_and_variables_follow_from_the_keys()
    {
        Assert.Equal("--data-dir", SettingKey.All.Single(k => k.Key == "data_dir").Flag);
        Assert.Equal("PRYVD_DATA_DIR", SettingKey.All.Single(k => k.Key == "data_dir").Variable);
        Assert.Equal("--tag", SettingKey.All.Single(k => k.Key == "tags").Flag);
    }

    public void Dispose() => folder.Dispose();

    private static Dictionary<string, IReadOnlyList<string>> NoFlags => [];

    private string Write(string text)
    {
        var path = folder.In("pryvd.yaml");
        File.WriteAllText(path, text);
        return path;
    }
}
