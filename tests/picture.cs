#:package PuppeteerSharp
#:property PublishAot=false
#:property GenerateProgramFile=false
#:property NoWarn=$(NoWarn);NU1603
using System.Diagnostics;
using System.Globalization;
using PuppeteerSharp;

// make picture: takes a browser screenshot of a 'pryvd dev' cluster while one of its examples is being updated.
// dotnet run tests/picture.cs -- PROGRAM FILE
const string browserPath = "/usr/bin/chromium";
const string view = "nodes/component:registry";
const int patience = 120_000;
var (program, file) = (Path.GetFullPath(args[0]), Path.GetFullPath(args[1]));
var data = Directory.CreateTempSubdirectory("pryvd-picture-").FullName;
if (!File.Exists(browserPath))
{
    Console.Error.WriteLine($"{browserPath} is missing: as root on Debian, apt-get install chromium fonts-noto-core");
    return 1;
}

using var cluster = Started("dev", "--data-dir", data);
Process? door = null;
try
{
    var socket = await FoundAsync(cluster, "PRYVD_SOCKET=");
    door = Started("ui", "--no-browser", "--socket", socket);
    var page = $"http://{await FoundAsync(door, "http://")}";
    await CommandAsync("var", "set", "pryvd.standby=0s", "--socket", socket);
    await CommandAsync("component", "scale", "core=3", "--yes", "--socket", socket);
    await CommandAsync("component", "scale", "registry=4", "--yes", "--socket", socket);

    await using var browser = await Puppeteer.LaunchAsync(
        new LaunchOptions
        {
            ExecutablePath = browserPath,
            DefaultViewport = new ViewPortOptions
            {
                Width = 1240,
                Height = 480,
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
    await ShowsAsync(tab, "!document.querySelector('#summary .mark:not(.good)') && document.querySelector('#panel .actions')");

    await CommandAsync("component", "apply", Changed("registry"), "--yes", "--detach", "--socket", socket);
    await ShowsAsync(tab, "document.querySelector('#panel li .mark.busy')");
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

// Each instance of the new version has to stay healthy for a while before the next one follows.
string Changed(string example)
{
    var folder = Path.GetFullPath($"examples/{example}");
    var text = File.ReadAllText(Path.Combine(folder, $"{example}.yaml"))
        .Replace("artifact: ", $"artifact: {folder}/", StringComparison.Ordinal);
    var changed = Path.Combine(data, $"{example}.yaml");
    File.WriteAllText(changed, $"{text}count: 4\nupdate: {{ healthy_for: 30s }}\nenvironment: {{ COLOUR: blue }}\n");
    return changed;
}

Task ShowsAsync(IPage tab, string expression) =>
    tab.WaitForExpressionAsync(expression, new WaitForFunctionOptions { Timeout = patience });
