using System.Net;
using Pryvd.Hosting;
using Pryvd.Model;
using Serilog.Events;

namespace Pryvd.Tests.Hosting;

public sealed class OptionsValidatorTests
{
    [Fact]
    public void Without_any_setting_the_defaults_apply()
    {
        var options = Validate().Options!;

        Assert.Equal("/var/lib/pryvd", options.DataDir);
        Assert.Equal("/var/lib/pryvd/identity", options.IdentityDir);
        Assert.Equal("/run/pryvd/pryvd.sock", options.Socket);
        Assert.Equal(new IPEndPoint(IPAddress.Any, 7411), options.Listen);
        Assert.Equal(("alpha", "default", "default"), (options.Name, options.Datacenter, options.Group));
        Assert.Equal((LogEventLevel.Information, LogFormat.Auto), (options.LogLevel, options.LogFormat));
        Assert.Null(options.Advertise);
        Assert.Null(options.SocketGroup);
        Assert.Empty(options.Peers);
        Assert.Empty(options.Tags);
    }

    [Fact]
    public void Every_setting_arrives_where_it_belongs()
    {
        var options = Validate(
            ("data_dir", ["/d"]),
            ("identity_dir", ["/i"]),
            ("socket", ["/s"]),
            ("socket_group", ["ops"]),
            ("listen", ["[::1]:7000"]),
            ("advertise", ["n1.example:7001"]),
            ("name", ["n1"]),
            ("datacenter", ["dc2"]),
            ("group", ["cores"]),
            ("tags", ["disk=ssd", "note=a=b"]),
            ("log_level", ["debug"]),
            ("log_format", ["json"]),
            ("peers", ["n2", "10.0.0.3:9", "[fd00::1]:8", "fd00::2"]),
            ("token_file", ["/t"])
        ).Options!;

        Assert.Equal(
            ("/d", "/i", "/s", "ops", "/t"),
            (options.DataDir, options.IdentityDir, options.Socket, options.SocketGroup, options.TokenFile)
        );
        Assert.Equal(new IPEndPoint(IPAddress.IPv6Loopback, 7000), options.Listen);
        Assert.Equal(new HostAndPort("n1.example", 7001), options.Advertise);
        Assert.Equal(("n1", "dc2", "cores"), (options.Name, options.Datacenter, options.Group));
        Assert.Equal(new Dictionary<string, string> { ["disk"] = "ssd", ["note"] = "a=b" }, options.Tags);
        Assert.Equal((LogEventLevel.Debug, LogFormat.Json), (options.LogLevel, options.LogFormat));
        Assert.Equal([new("n2", 7411), new("10.0.0.3", 9), new("fd00::1", 8), new("fd00::2", 7411)], options.Peers);
    }

    [Theory]
    [InlineData("data_dir", "relative/path", "must be an absolute path")]
    [InlineData("listen", "0.0.0.0", "must be IP:PORT")]
    [InlineData("listen", "localhost:7411", "must be IP:PORT")]
    [InlineData("listen", "1.2.3.4:99999", "must be IP:PORT")]
    [InlineData("advertise", "0.0.0.0:7411", "not an address that peers can reach")]
    [InlineData("advertise", "a b", "not an address that peers can reach")]
    [InlineData("peers", "host:0", "not an address that peers can reach")]
    [InlineData("name", "Alpha", "lower-case letters")]
    [InlineData("group", "a/b", "lower-case letters")]
    [InlineData("tags", "novalue", "is not a valid tag")]
    [InlineData("duties", "mangaer", "use manager, worker, router, logs. Did you mean 'manager'?")]
    [InlineData("log_level", "inof", "Did you mean 'info'?")]
    [InlineData("log_format", "yaml", "must be auto, text, json")]
    [InlineData("token_file", "/t", "set 'peers' too")]
    [InlineData("http", "yes", "must be on, off or IP:PORT")]
    [InlineData("http", "7412", "must be on, off or IP:PORT")]
    [InlineData("statsd", "127.0.0.1:8125", "must be on, off or a port")]
    [InlineData("statsd", "0", "must be on, off or a port")]
    [InlineData("statsd_forward", "on", "must be HOST or HOST:PORT")]
    [InlineData("logs_to", "udp://localhost:514", "must be an address such as syslog://")]
    [InlineData("otlp", "collector:4318", "must be the address of a receiver")]
    [InlineData("otlp", "http://user:password@collector", "must be the address of a receiver")]
    [InlineData("http", "0.0.0.0:7412", "serves only this machine")]
    [InlineData("http", "[::]:7412", "serves only this machine")]
    public void An_invalid_value_is_rejected_with_the_expected_form(string key, string value, string expected)
    {
        var result = Validate((key, [value]));

        Assert.Null(result.Options);
        var error = Assert.Single(result.Errors);
        Assert.Equal("here", error.Where);
        Assert.Contains(expected, error.Message);
    }

    [Theory]
    [InlineData("off", null)]
    [InlineData("on", "127.0.0.1:7412")]
    [InlineData("[::1]:80", "[::1]:80")]
    public void HTTP_is_off_unless_asked_for(string value, string? expected)
    {
        Assert.Null(Validate().Options!.Http);
        Assert.Equal(expected, Validate(("http", [value])).Options!.Http?.ToString());
    }

    [Fact]
    public void HTTP_for_other_machines_needs_TLS_and_tokens()
    {
        Assert.Equal(
            "0.0.0.0:7412",
            Validate(("http", ["0.0.0.0:7412"]), ("http_certificate", ["/c"]), ("http_token_file", ["/t"]))
                .Options!.Http!.ToString()
        );
        Assert.Contains(
            "must be set together",
            Assert.Single(Validate(("http", ["on"]), ("http_token_file", ["/t"])).Errors).Message
        );
        Assert.Equal(2, Validate(("http", ["0.0.0.0:7412"]), ("http_certificate", ["/c"])).Errors.Count);
    }

    [Theory]
    [InlineData(null, "")]
    [InlineData("worker,manager", "")]
    [InlineData("manager,logs", "duty.logs=yes,duty.worker=no")]
    [InlineData("", "duty.manager=no,duty.worker=no")]
    public void M12_duties_that_differ_from_the_defaults_become_tags(string? duties, string tags)
    {
        var options = (
            duties is null ? Validate() : Validate(("duties", duties.Split(',', StringSplitOptions.RemoveEmptyEntries)))
        ).Options!;
        Assert.Equal(tags, string.Join(',', options.ReportedTags.Items.Select(tag => $"{tag.Key}={tag.Value}")));
    }

    [Fact]
    public void A_socket_path_longer_than_the_kernel_takes_is_refused() =>
        Assert.Contains("at most 103", Assert.Single(Validate(("socket", ["/" + new string('x', 103)])).Errors).Message);

    [Fact]
    public void A_flag_given_twice_is_refused_where_one_value_is_meant() =>
        Assert.Contains("given 2 times", Assert.Single(Validate(("name", ["a", "b"])).Errors).Message);

    [Fact]
    public void A_tag_given_twice_is_refused() =>
        Assert.Contains("given twice", Assert.Single(Validate(("tags", ["a=1", "a=2"])).Errors).Message);

    [Fact]
    public void Lists_are_bounded()
    {
        var peers = Enumerable.Range(0, 33).Select(i => $"n{i}").ToArray();
        Assert.Contains("at most 32", Assert.Single(Validate(("peers", peers)).Errors).Message);
    }

    [Theory]
    [InlineData("Web-1.example.org", "web-1")]
    [InlineData("x", "x")]
    public void The_name_comes_from_the_host_name(string host, string expected) =>
        Assert.Equal(expected, OptionsValidator.Validate(new Dictionary<string, Setting>(), [], host).Options!.Name);

    [Fact]
    public void An_invalid_host_name_requires_an_explicit_node_name() =>
        Assert.Contains(
            "set 'name'",
            Assert.Single(OptionsValidator.Validate(new Dictionary<string, Setting>(), [], "-").Errors).Message
        );

    [Theory]
    [InlineData("kitten", "sitting", 3)]
    [InlineData("", "abc", 3)]
    [InlineData("same", "same", 0)]
    [InlineData("ndoe", "node", 1)]
    public void The_distance_of_words_is_counted_in_edits(string from, string to, int expected) =>
        Assert.Equal(expected, SpellingSuggestion.EditDistance(from, to));

    [Fact]
    public void A_word_that_only_looks_a_little_like_a_known_one_is_not_suggested()
    {
        Assert.Equal("", SpellingSuggestion.Hint("name", ["home", "count"]));
        Assert.Equal("", SpellingSuggestion.Hint("volume", ["route", "node"]));
        Assert.Equal(" Did you mean 'node'?", SpellingSuggestion.Hint("ndoe", ["route", "node"]));
    }

    private static ConfigResult Validate(params (string Key, string[] Values)[] settings) =>
        OptionsValidator.Validate(
            settings.ToDictionary(s => s.Key, s => new Setting(s.Key, s.Values.Select(v => new SettingItem(v, "here")).ToList())),
            [],
            "alpha"
        );
}
