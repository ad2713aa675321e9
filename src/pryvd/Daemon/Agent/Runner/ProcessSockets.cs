using System.Globalization;
using System.Net;
using Pryvd.Agent.Core;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Reads the TCP sockets in a process's network namespace, to find out whether the process is listening. A test connection would
/// not work for a container, because the container engine's proxy always accepts connections to a published port.
/// </summary>
internal static class ProcessSockets
{
    private const string Established = "01";
    private const string Listening = "0A";

    public static AgentEvent.SocketsRead Read(AgentEffect.ReadSockets request)
    {
        try
        {
            var folder = string.Create(CultureInfo.InvariantCulture, $"/proc/{request.Run.Pid}/net");
            var lines = ReadTable(folder, "");
            return Parse(request, File.Exists($"{folder}/tcp6") ? lines.Concat(ReadTable(folder, "6")) : lines);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return Unknown(request);
        }
    }

    /// <summary>
    /// The result for a process whose sockets cannot be read. Only its health checks then determine whether it is ready.
    /// </summary>
    public static AgentEvent.SocketsRead Unknown(AgentEffect.ReadSockets request) =>
        new(request.Run.Instance, request.Run.Run, request.Ports, []);

    /// <summary>For each table, the kernel searches the sockets of the whole machine, even if this namespace has none.</summary>
    private static IEnumerable<string> ReadTable(string folder, string family) =>
        File.ReadAllText($"{folder}/sockstat{family}").Contains($"TCP{family}: inuse 0", StringComparison.Ordinal)
            ? []
            : File.ReadLines($"{folder}/tcp{family}");

    /// <param name="lines">Lines such as "0: 0100007F:1F40 00000000:0000 0A ...": local address, remote address and state.</param>
    private static AgentEvent.SocketsRead Parse(AgentEffect.ReadSockets request, IEnumerable<string> lines)
    {
        var (listening, loopback) = (new List<int>(), new List<int>());
        var established = new List<(int Port, string Ends)>();
        foreach (var line in lines)
        {
            if (
                line.Split(' ', 5, StringSplitOptions.RemoveEmptyEntries) is not [_, var local, var remote, var state, _]
                || !int.TryParse(local.Split(':')[^1], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var port)
                || !(request.HasOwnNetwork || request.Ports.Contains(port))
            )
            {
                continue;
            }

            var isInternal = request.HasOwnNetwork && IsLoopback(local.Split(':')[0]);
            if (state == Listening)
            {
                (isInternal ? loopback : listening).Add(port);
            }
            else if (state == Established && !isInternal)
            {
                established.Add((port, $"{local} {remote}"));
            }
        }

        var accepting = listening.Concat(request.Ports).ToHashSet();
        var connections = established.Where(item => accepting.Contains(item.Port)).Select(item => item.Ends).ToList();
        return new AgentEvent.SocketsRead(request.Run.Instance, request.Run.Run, listening, connections)
        {
            Loopback = loopback,
            IsConnected = established.Count > 0,
            CpuMs = request.Ports.All(listening.Contains) ? 0 : ProcessTree.ReadCpuMs(request.Run.Pid),
            IsRecovering = listening.Count > 0 && ProcessTree.IsPostgresRecovering(request.Run.Pid),
        };
    }

    /// <summary>The kernel prints an address as 32-bit numbers in the machine's byte order.</summary>
    private static bool IsLoopback(string digits)
    {
        var words = digits
            .Chunk(2 * sizeof(uint))
            .Select(word => uint.Parse(word, NumberStyles.HexNumber, CultureInfo.InvariantCulture));
        var address = new IPAddress(words.SelectMany(BitConverter.GetBytes).ToArray());
        return IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);
    }
}
