using System.Net;
using System.Net.Sockets;
using Benchmarks.Load.Wire;
using Pryv.V1;

namespace Benchmarks.Products;

internal sealed class PryvdLoadStore(string socket) : ILoadStore
{
    private const string Scope = "cluster";
    private static readonly byte[] SetVars = RequestHead.Encode("/pryv.v1.Vars/SetVars", ILoadStore.TimeoutSeconds);
    private static readonly byte[] GetVar = RequestHead.Encode("/pryv.v1.Vars/GetVar", ILoadStore.TimeoutSeconds);

    public EndPoint Address => new UnixDomainSocketEndPoint(socket);

    public UnaryRequest Put(string key) =>
        new(
            SetVars,
            new SetVarsRequest
            {
                Scope = Scope,
                Vars =
                {
                    new VarAssignment { Key = key, Json = TestValue.Json },
                },
            }
        );

    public UnaryRequest Get(string key) =>
        new(
            GetVar,
            new GetVarRequest
            {
                Scope = Scope,
                Key = key,
                Mode = new ReadMode(),
            }
        );

    public int ValueBytes(ReadOnlySpan<byte> answer) => GetVarReply.Parser.ParseFrom(answer).Var.Json.Length;
}
