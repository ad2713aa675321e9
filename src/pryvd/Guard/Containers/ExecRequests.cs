using System.Text;
using System.Text.Json.Nodes;
using Pryv.Internal.V1;

namespace Pryvd.Guard.Containers;

/// <summary>Builds the two engine requests that run a command in a container.</summary>
internal static class ExecRequests
{
    /// <param name="marker">NAME=VALUE that marks all processes of the command.</param>
    public static byte[] Create(GuardCommand request, string marker, bool hasInput) =>
        Bytes(
            new JsonObject
            {
                ["Tty"] = request.Terminal is not null,
                ["User"] = request.User,
                ["AttachStdin"] = hasInput,
                ["AttachStdout"] = true,
                ["AttachStderr"] = true,
                ["Env"] = new JsonArray([.. request.Environment.Append(marker).Select(line => (JsonNode)line)]),
                ["Cmd"] = new JsonArray([.. request.Command.Select(word => (JsonNode)word)]),
            }
        );

    public static byte[] Start(GuardCommand request) =>
        Bytes(new JsonObject { ["Detach"] = false, ["Tty"] = request.Terminal is not null });

    private static byte[] Bytes(JsonObject json) => Encoding.UTF8.GetBytes(json.ToJsonString());
}
