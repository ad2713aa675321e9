using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Examples.Core;

/// <summary>The variable example.password, which the cluster writes to a file. Clients send it as a bearer token.</summary>
internal static class Password
{
    private static readonly string FilePath = Path.Combine(Environment.GetEnvironmentVariable("PRYVD_FILES") ?? ".", "password");

    /// <summary>Empty if the variable is not set. The file is read each time, because the variable may change.</summary>
    public static string Current => File.Exists(FilePath) ? File.ReadAllText(FilePath) : "";

    /// <summary>Middleware that rejects all requests without the password, except health checks.</summary>
    public static Task RequireAsync(HttpContext http, RequestDelegate next)
    {
        if (http.Request.Path == "/health" || IsAllowed(http))
        {
            return next(http);
        }

        http.Response.StatusCode = StatusCodes.Status401Unauthorized;
        http.Response.Headers.WWWAuthenticate = "Bearer";
        return http.Response.WriteAsync("send the value of the variable example.password as a bearer token\n");
    }

    private static bool IsAllowed(HttpContext http)
    {
        var password = Current;
        if (password.Length == 0)
        {
            // Without a password, only programs on this machine are served. A proxy may forward requests from anywhere.
            return IPAddress.IsLoopback(http.Connection.LocalIpAddress!) && !http.Request.Headers.ContainsKey("X-Forwarded-For");
        }

        return CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes($"{http.Request.Headers.Authorization}"),
            Encoding.UTF8.GetBytes($"Bearer {password}")
        );
    }
}
