using Pryvd.Hosting;
using Serilog.Core;

namespace Pryvd.Tests.Hosting;

/// <summary>
/// Creates a <see cref="ServiceManager"/> for a given notify socket. The socket is passed in environment variables, which all
/// tests share, so calls are serialized.
/// </summary>
internal static class ServiceManagerFactory
{
    private static readonly Lock OneAtATime = new();

    public static ServiceManager Create(string? socket, string? watchdogMicroseconds = null)
    {
        lock (OneAtATime)
        {
            Environment.SetEnvironmentVariable("NOTIFY_SOCKET", socket);
            Environment.SetEnvironmentVariable("WATCHDOG_USEC", watchdogMicroseconds);
            var manager = ServiceManager.FromEnvironment(Logger.None);
            Assert.Null(Environment.GetEnvironmentVariable("NOTIFY_SOCKET"));
            Environment.SetEnvironmentVariable("WATCHDOG_USEC", null);
            return manager;
        }
    }
}
