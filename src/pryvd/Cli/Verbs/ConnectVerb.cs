using System.Net.Sockets;
using Grpc.Core;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// The command that <see cref="SshPipe"/> runs on the remote machine. It connects standard input and output to the daemon's
/// socket.
/// </summary>
internal static class ConnectVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var verb = new Verb(
            SshPipe.Verb,
            "Connect standard input and output to the daemon's socket; remote clients run this over ssh",
            $"pryvd {SshPipe.Verb}"
        )
        {
            Hidden = true,
        };
        return verb.WithAction(globals, async call =>
        {
            var output = JoinedPipe.Output(
                call.Terminal.Pipe ?? throw CliException.Usage("This command is for internal use and cannot write to a terminal.")
            );
            await using var daemon = await OpenAsync(call);
            await await Task.WhenAny(
                JoinedPipe.Input(call.Terminal.In).CopyToAsync(daemon, call.Stop),
                daemon.CopyToAsync(output, call.Stop)
            );
        });
    }

    private static async Task<Stream> OpenAsync(Call call)
    {
        try
        {
            return await call.Daemon.OpenAsync(call.Stop);
        }
        catch (SocketException refused)
        {
            // Wrap the socket error in an RpcException, so that the user sees the usual message for an unreachable daemon.
            throw new RpcException(new Status(StatusCode.Unavailable, refused.Message, refused));
        }
    }
}
