using Pryvd.Hosting;

namespace Pryvd.Tests.Hosting;

/// <summary>
/// Requirement M1: the configuration file is a few lines long, and errors in it are reported with their position.
/// </summary>
public sealed class ConfigFileTests
{
    [Fact]
    public void Every_kind_of_value_is_read_with_its_position()
    {
        var (settings, errors) = ConfigFile.Read("f", "name: alpha\npeers:\n  - n1:7411\n  - n2\ntags:\n  disk: ssd\n");

        Assert.Empty(errors);
        Assert.Equal(new SettingItem("alpha", "f:1:7"), Assert.Single(settings[0].Items));
        Assert.Equal([new("n1:7411", "f:3:5"), new("n2", "f:4:5")], settings[1].Items);
        Assert.Equal([new SettingItem("disk=ssd", "f:6:3")], settings[2].Items);
    }

    [Theory]
    [InlineData("")]
    [InlineData("# nothing but a comment\n")]
    [InlineData("---\n")]
    [InlineData("{}\n")]
    public void An_empty_file_is_valid(string text)
    {
        var (settings, errors) = ConfigFile.Read("f", text);

        Assert.Empty(settings);
        Assert.Empty(errors);
    }

    [Theory]
    [InlineData("data-dir: /x\n", "f:1:1: unknown key 'data-dir'. Did you mean 'data_dir'?")]
    [InlineData("\nnmae: x\n", "f:2:1: unknown key 'nmae'. Did you mean 'name'?")]
    [InlineData("zzzzzzzz: x\n", "f:1:1: unknown key 'zzzzzzzz'.")]
    [InlineData("name: a\nname: b\n", "f:2:1: 'name' is set twice; remove the duplicate.")]
    [InlineData("name: [a, b]\n", "f:1:7: 'name' needs one value.")]
    [InlineData("name: {a: b}\n", "f:1:7: 'name' needs one value.")]
    [InlineData("peers: n1\n", "f:1:8: 'peers' needs a list (one '- value' per line).")]
    [InlineData("tags: [a]\n", "f:1:7: 'tags' needs a map (one 'name: value' per line).")]
    [InlineData("name:\n", "f:1:6: 'name' needs a string value.")]
    [InlineData("peers: [[a]]\n", "f:1:9: 'peers' needs a string value.")]
    [InlineData("[a]: b\n", "f:1:1: a key must be a plain string.")]
    [InlineData("- a\n", "f:1:1: the file must contain settings, one 'key: value' per line.")]
    [InlineData("name: &a x\ngroup: *a\n", "f:2:8: 'group' needs one value.")]
    [InlineData("name: x\n---\nname: y\n", "f:2:1: a second YAML document begins here; only one is allowed.")]
    public void An_error_is_reported_with_line_and_column(string text, string expected) =>
        Assert.Equal(expected, Assert.Single(ConfigFile.Read("f", text).Problems).ToString());

    [Theory]
    [InlineData("name: 'x\n")]
    [InlineData("name: @x\n")]
    [InlineData("name: x: y\n")]
    [InlineData("name: \"\\q\"\n")]
    public void Invalid_YAML_is_reported_as_such(string text)
    {
        var error = Assert.Single(ConfigFile.Read("f", text).Problems);

        Assert.Contains("invalid YAML", error.Message);
        Assert.Matches(@"^f:\d+:\d+$", error.Where);
    }

    [Fact]
    public void All_errors_are_reported_and_not_only_the_first() =>
        Assert.Equal(3, ConfigFile.Read("f", "a: 1\nname: [x]\npeers: y\ngroup: z\n").Problems.Count);

    [Fact]
    public void Deep_nesting_and_size_are_bounded()
    {
        Assert.NotEmpty(ConfigFile.Read("f", "name: " + new string('[', 15_000)).Problems);
        Assert.Contains("at most", Assert.Single(ConfigFile.Read("f", new string('#', 20_000)).Problems).Message);
    }
}
