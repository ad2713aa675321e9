using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Pryvd.Examples.Registry;

// The cluster provides an address, a port, a file that lists the cores, and the daemon's socket for looking up users.
var address = IPAddress.Parse(Environment.GetEnvironmentVariable("PRYVD_BIND") ?? "127.0.0.1");
var port = int.Parse(Environment.GetEnvironmentVariable("PRYVD_PORT_HTTP") ?? "8081", CultureInfo.InvariantCulture);
var file = Path.Combine(Environment.GetEnvironmentVariable("PRYVD_FILES") ?? ".", "cores.json");
var cores = new CoreList(file);
using var users = new UserDirectory(Environment.GetEnvironmentVariable("PRYVD_SOCKET") ?? "/run/pryvd/pryvd.sock");

// registry.yaml requests SIGHUP when the file changes. Without a handler, the signal would terminate the process.
using var changed = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
{
    signal.Cancel = true;
    cores.Read();
});
var builder = WebApplication.CreateSlimBuilder();
builder.Logging.ClearProviders();
builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(address, port));
var app = builder.Build();
app.Use(Password.RequireAsync);

app.MapGet("/health", () => Results.Text("healthy\n"));
app.MapGet("/cores", () => cores.Healthy.Select(core => new
    {
        instance = core.Id,
        core.Address,
        port = core.Ports["http"],
    }));
app.MapGet("/users/{user}", (string user, CancellationToken cancel) =>
    AnswerAsync(user, () => users.FindAsync(user, cancel), Results.NotFound())
);
app.MapPut("/users/{user}", (string user, CancellationToken cancel) =>
    AnswerAsync(user, () => users.CreateAsync(user, cancel), Results.Text("no core can take a user now\n", statusCode: 503))
);

Console.WriteLine($"the registry serves http://{new IPEndPoint(address, port)} and finds its cores in {file}");
await app.RunAsync();

static async Task<IResult> AnswerAsync(string user, Func<Task<UserCore?>> ask, IResult none)
{
    try
    {
        return await ask() is { } core
            ? Results.Json(
                new
                {
                    user,
                    core = core.Id,
                    url = core.Url,
                }
            )
            : none;
    }
    catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
    {
        return Results.Text("the cluster does not answer now\n", statusCode: 503);
    }
}
