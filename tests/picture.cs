#:package PuppeteerSharp
#:property PublishAot=false
#:property GenerateProgramFile=false
#:property NoWarn=$(NoWarn);NU1603
using System.Diagnostics;
using System.Globalization;
using PuppeteerSharp;

// make picture: takes a browser screenshot of a 'pryvd dev' cluster that runs the application in picture.yaml.
// dotnet run tests/picture.cs -- PROGRAM FILE
const string browserPath = "/usr/bin/chromium";
const string view = "components/shop";
const int patience = 120_000;
var (program, file) = (Path.GetFullPath(args[0]), Path.GetFullPath(args[1]));
var data = Directory.CreateTempSubdirectory("pryvd-picture-").FullName;
if (!File.Exists(browserPath))
{
    Console.Error.WriteLine($"{browserPath} is missing: as root on Debian, apt-get install chromium fonts-noto-core");
    return 1;
}

// The instances run as other users, who must be able to reach their folders.
Process.Start("chmod", ["755", data]).WaitForExit();
using var cluster = Started("dev", "--no-examples", "--data-dir", data);
Process? door = null;
try
{
    var socket = await FoundAsync(cluster, "PRYVD_SOCKET=");
    door = Started("ui", "--no-browser", "--socket", socket);
    var page = $"http://{await FoundAsync(door, "http://")}";
    await CommandAsync("var", "generate", "redis.password", "--socket", socket);
    string[] files = ["tests/picture.yaml", "examples/redis/redis.yaml", "examples/nginx/proxy.yaml"];
    await CommandAsync(["component", "apply", .. files, "--yes", "--socket", socket]);
    await CommandAsync("backup", "setup", $"{data}/backups", "--socket", socket);
    await CommandAsync("backup", "create", "--socket", socket);
    await CommandAsync("backup", "verify", "shop", "--socket", socket);
    await CommandAsync("backup", "verify", "blog", "--socket", socket);

    await using var browser = await Puppeteer.LaunchAsync(
        new LaunchOptions
        {
            ExecutablePath = browserPath,
            DefaultViewport = new ViewPortOptions
            {
                Width = 1240,
                Height = 560,
                DeviceScaleFactor = 1.5,
            },
            Args =
            [
                "--no-sandbox",
                "--disable-gpu",
                "--disable-dev-shm-usage",
                "--host-resolver-rules=\"MAP * ~NOTFOUND, EXCLUDE 127.0.0.1\"",
            ],
        }
    );
    await using var tab = await browser.NewPageAsync();
    await tab.EmulateMediaFeaturesAsync([
        new MediaFeatureValue { MediaFeature = MediaFeature.PrefersColorScheme, Value = "light" },
    ]);
    await tab.GoToAsync($"{page}#{view}");
    await ShowsAsync(
        tab,
        "!document.querySelector('#list .mark:not(.good)') && /Standby\\s+in sync/.test(document.body.innerText) "
            + "&& [...document.querySelectorAll('#list .u')].filter(usage => usage.innerText.includes('MB')).length >= 5"
    );
    await tab.ScreenshotAsync(file);
    Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{file}: {new FileInfo(file).Length / 1000} kB"));
    return 0;
}
finally
{
    End(door);
    End(cluster);

    // Processes that the last daemon started may still be writing their last lines.
    Process.Start("sh", ["-c", $"until rm -rf '{data}' 2>/dev/null; do sleep 0.1; done"]).WaitForExit();
}

Process Started(params string[] arguments) =>
    Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;

void End(Process? process)
{
    if (process is not null)
    {
        Process.Start("kill", [$"{process.Id}"]).WaitForExit();
        process.WaitForExit();
    }
}

// Returns the rest of the first output line that contains the prefix.
async Task<string> FoundAsync(Process process, string words)
{
    while (await process.StandardOutput.ReadLineAsync() is { } line)
    {
        if (line.Split(words) is [_, var found])
        {
            _ = process.StandardOutput.ReadToEndAsync();
            return found;
        }
    }

    throw new InvalidOperationException("'pryvd' exited; see its output above.");
}

async Task CommandAsync(params string[] arguments)
{
    using var command = Process.Start(program, arguments);
    await command.WaitForExitAsync();
    if (command.ExitCode != 0)
    {
        throw new InvalidOperationException($"'pryvd {string.Join(' ', arguments)}' exited with code {command.ExitCode}.");
    }
}

Task ShowsAsync(IPage tab, string expression) =>
    tab.WaitForExpressionAsync(expression, new WaitForFunctionOptions { Timeout = patience });
