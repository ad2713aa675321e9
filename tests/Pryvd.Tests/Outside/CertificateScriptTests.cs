using System.Diagnostics;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Outside;

/// <summary>Runs the built-in certificate check. Scripts play lego, curl and pryvd, whose variables are files.</summary>
[Trait("Length", "Slow")]
public sealed class CertificateScriptTests : IDisposable
{
    private const string Lego = """
        set -f
        names= previous= challenge=dns
        for word; do
          [ "$word" != --http ] || challenge=http
          case $previous in --domains) names="$names $word" ;; --path) path=$word ;; esac
          previous=$word
        done
        [ -n "$names" ] || exit 0
        echo $names >>"$TEST/orders"
        for name in $names; do
          case $challenge:$name in
            dns:shop.test | http:internal.test | *:'*.undelegated.test') echo "[$name] acme:error:unauthorized"; exit 1 ;;
            *:new.limited.test) echo 'acme:error:rateLimited :: too many certificates for "limited.test"'; exit 1 ;;
            *:caa.test) printf '[%s] POST :: /acme/finalize/1 :: acme:error:caa :: Rechecking CAA for "caa.test"\n' $names; exit 1 ;;
          esac
        done
        mkdir -p "$path/certificates"
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout /dev/null -subj /CN=test \
          -addext "subjectAltName=$(printf 'DNS:%s\n' $names | paste -sd,)" -out "$path/certificates/new.pem"
        """;

    private const string Variables = """
        for last; do :; done
        case $2:$last in
          get:*) cat "$TEST/vars/$last" ;;
          set:*=-) cat >"$TEST/vars/${last%%=*}" ;;
          set:*=@*) cp "${last#*=@}" "$TEST/vars/${last%%=*}" ;;
        esac
        """;

    private const string Curl = """
        case $* in
          */alive) printf 204 ;;
          *) [ ! -e "$TEST/due" ] || echo '{"renewalInfo": "info", "start": "2020-01-01T00:00:00Z"}' ;;
        esac
        """;

    private readonly TemporaryFolder _folder = new();

    public CertificateScriptTests()
    {
        Array.ForEach(["bin", "vars", "files/namespaces"], name => Directory.CreateDirectory(_folder.In(name)));
        foreach (var (name, script) in new[] { ("lego", Lego), ("pryvd", Variables), ("curl", Curl), ("sleep", "") })
        {
            File.WriteAllText(_folder.In($"bin/{name}"), $"#!/bin/sh\n{script}\n");
            File.SetUnixFileMode(_folder.In($"bin/{name}"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        }
    }

    public void Dispose() => _folder.Dispose();

    [ProgramFact("openssl")]
    public async Task Previews_never_replace_the_certificate_of_production_and_have_a_weekly_limit()
    {
        var tooLong = $"{new string('a', 60)}.pr-1.test";

        Assert.Equal(["shop.test", tooLong], await RunAsync(tooLong));
        Assert.Equal([$"pr-2.test {tooLong}"], await RunAsync($"{tooLong} pr-2.test"));
        Assert.Empty(await RunAsync("pr-2.test pr-3.test"));
        Assert.Equal(["pr-3.test"], HostsIn(CertificateStatus.Limited));
        Assert.Equal("pr-2.test", Variable("https.namespaces.hosts"));

        await File.WriteAllTextAsync(_folder.In("vars/https.namespaces.issued"), "1 2");
        Assert.Equal(["pr-2.test pr-3.test"], await RunAsync("pr-2.test pr-3.test"));
        Assert.Equal(["shop.test", "pr-2.test", "pr-3.test"], HostsIn(CertificateStatus.Ok));
    }

    [ProgramFact("openssl")]
    public async Task The_certificate_of_the_namespaces_has_at_most_100_names()
    {
        var orders = await RunAsync(string.Join(' ', Enumerable.Range(1, 101).Select(number => $"pr-{number}.test")));

        Assert.Equal([1, 100], orders.Select(order => order.Split(' ').Length));
        Assert.Equal(["pr-101.test"], HostsIn(CertificateStatus.Limited));
    }

    [ProgramFact("openssl")]
    public async Task A_wildcard_of_the_cluster_covers_the_previews()
    {
        Assert.Equal(["*.pr.test shop.test"], await RunAsync("a.pr.test", hosts: "*.pr.test"));
        Assert.Contains("a.pr.test", HostsIn(CertificateStatus.Ok));
    }

    [ProgramFact("openssl")]
    public async Task A_name_that_is_not_reachable_over_http_is_validated_with_its_wildcard()
    {
        await RunAsync("", hosts: "internal.test *.internal.test", routes: "");

        Assert.Equal(2, HostsIn(CertificateStatus.Ok).Count());
    }

    [ProgramFact("openssl")]
    public async Task The_routes_below_a_refused_wildcard_get_a_certificate()
    {
        var orders = await RunAsync("", hosts: "*.undelegated.test", routes: "www.undelegated.test", exitCode: 1);

        Assert.Equal(["*.undelegated.test", "www.undelegated.test"], orders);
    }

    [ProgramFact("openssl")]
    public async Task A_new_name_that_fails_the_whole_order_does_not_prevent_the_renewal()
    {
        await RunAsync("");
        await File.WriteAllTextAsync(_folder.In("due"), "");

        foreach (var name in new[] { "new.limited.test", "caa.test" })
        {
            Assert.Equal([$"shop.test {name}", "shop.test"], await RunAsync("", hosts: name, exitCode: 1));
            Assert.Equal(["shop.test"], HostsIn(CertificateStatus.Ok));
        }
    }

    private string Variable(string key) =>
        File.Exists(_folder.In($"vars/{key}")) ? File.ReadAllText(_folder.In($"vars/{key}")) : "";

    private IEnumerable<string> HostsIn(string state) =>
        CertificateStatus.Parse(Variable(CertificateStatus.Key)).Where(name => name.State == state).Select(name => name.Host);

    /// <summary>Returns the names in each order that the run placed.</summary>
    private async Task<string[]> RunAsync(string previews, string hosts = "", string routes = "shop.test", int exitCode = 0)
    {
        foreach (var file in Specs.Files.One(FrontDoorFile.Read().Split("\n---\n")[1]).Files)
        {
            var content = file.Path switch
            {
                _ when file.IsText => file.Template,
                "routes" => routes,
                "hosts" => hosts,
                "namespaces/routes" => previews,
                "namespaces/per-week" => "2",
                _ => Variable($"https.{file.Path.Replace("https.", "", StringComparison.Ordinal).Replace('/', '.')}"),
            };
            await File.WriteAllTextAsync(_folder.In($"files/{file.Path}"), content);
        }

        await File.WriteAllTextAsync(_folder.In("orders"), "");
        var start = new ProcessStartInfo("/bin/sh", ["-eu", _folder.In("files/certificates.sh")])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["PATH"] = $"{_folder.In("bin")}:{Environment.GetEnvironmentVariable("PATH")}",
                ["TEST"] = _folder.In(""),
                ["PRYVD_FILES"] = _folder.In("files"),
                ["PRYVD_DATA"] = _folder.In("data"),
                ["PRYVD_PORT_CHALLENGE"] = "1",
                ["EMAIL"] = "ops@example.com",
            },
        };
        using var check = Process.Start(start)!;
        var output = await Task.WhenAll(check.StandardOutput.ReadToEndAsync(), check.StandardError.ReadToEndAsync())
            .WaitAsync(TimeSpan.FromMinutes(5));
        await check.WaitForExitAsync();
        Assert.True(check.ExitCode == exitCode, string.Concat(output));
        return await File.ReadAllLinesAsync(_folder.In("orders"));
    }
}
