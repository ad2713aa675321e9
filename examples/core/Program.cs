using System.Globalization;
using System.Net;
using System.Text.Json;
using Pryvd.Examples.Core;

// The cluster provides a data folder (this instance's home), an address and a port.
var folder = Environment.GetEnvironmentVariable("PRYVD_DATA") ?? "core-data";
var address = IPAddress.Parse(Environment.GetEnvironmentVariable("PRYVD_BIND") ?? "127.0.0.1");
var port = int.Parse(Environment.GetEnvironmentVariable("PRYVD_PORT_HTTP") ?? "8080", CultureInfo.InvariantCulture);
var instance = Environment.GetEnvironmentVariable("PRYVD_INSTANCE") ?? "core/0";

Directory.CreateDirectory(folder);
using var users = new UserStore(Path.Combine(folder, "users.db"));
if (args is [var hook])
{
    return UserHooks.Run(hook, users);
}

var builder = WebApplication.CreateSlimBuilder();
builder.Logging.ClearProviders();
builder.WebHost.ConfigureKestrel(kestrel =>
{
    kestrel.Listen(address, port);
    kestrel.Limits.MaxRequestBodySize = UserStore.MaxEventBytes;
});
var app = builder.Build();
app.Use(Password.RequireAsync);

app.MapGet("/health", () => users.IsWhole() ? Results.Text("healthy\n") : Results.StatusCode(503));
app.MapGet("/users", () => users.Names());
app.MapPut("/users/{user}", (string user) =>
{
    if (!UserStore.IsName(user))
    {
        return Bad("a user's name has 1 to 254 characters, and no blank or slash\n");
    }

    return users.Create(user) ? Results.Created($"/users/{user}", null) : Results.Ok();
});
app.MapGet("/users/{user}/events", (string user) => users.Has(user) ? Results.Json(users.Events(user)) : Results.NotFound());
app.MapPost("/users/{user}/events", async (string user, HttpRequest request) =>
{
    if (!users.Has(user))
    {
        return Results.NotFound();
    }

    try
    {
        using var body = await JsonDocument.ParseAsync(request.Body);

        // Respond only after the commit, so an acknowledged event is durable. During a move the client gets 503 and must look up
        // the user's core again.
        return users.Append(user, body.RootElement.GetRawText()) is { } id
            ? Results.Json(new { id }, statusCode: 201)
            : Results.Text($"{user} cannot write here now\n", statusCode: 503);
    }
    catch (JsonException)
    {
        return Bad("an event is one JSON value\n");
    }
});

Console.WriteLine($"{instance} serves http://{new IPEndPoint(address, port)} with {users.Names().Count} users from {folder}");
await app.RunAsync();
return 0;

static IResult Bad(string why) => Results.Text(why, statusCode: 400);
