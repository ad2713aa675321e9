using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Pryvd.Api;
using Pryvd.Rpc;

namespace Pryvd.Web;

/// <summary>
/// Takes the methods of services as a gRPC server does, with the same code around each call: the audit log, and errors that say what happened.
/// </summary>
/// <param name="service">The service that is taken.</param>
/// <param name="known">Where its methods go.</param>
/// <param name="audit">Outermost, so that it sees refused calls, too.</param>
/// <param name="errors">Next to the handler.</param>
/// <param name="stopping">Ends streams when the daemon stops.</param>
internal sealed class JsonMethods(
    ServiceDescriptor service, Dictionary<string, JsonMethod> known, AuditLog audit, CallErrors errors, CancellationToken stopping) : ServiceBinderBase
{
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        Add(method, async (request, http) =>
        {
            var call = new JsonCall(method.FullName, http, http.RequestAborted);
            var reply = await audit.UnaryServerHandler(
                (TRequest)request, call, (r, c) => errors.UnaryServerHandler(r, c, handler!)).ConfigureAwait(false);
            http.Response.ContentType = JsonApi.ContentType;
            await http.Response.Body.WriteAsync(Encoding.UTF8.GetBytes(JsonApi.Format((IMessage)reply) + "\n"), http.RequestAborted).ConfigureAwait(false);
        });

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        Add(method, async (request, http) =>
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
            await using var lines = new JsonLines<TResponse>(http);
            http.Response.ContentType = JsonApi.LinesContentType;
            try
            {
                await audit.ServerStreamingServerHandler(
                    (TRequest)request, lines, new JsonCall(method.FullName, http, end.Token),
                    (r, l, c) => errors.ServerStreamingServerHandler(r, l, c, handler!)).ConfigureAwait(false);
            }
            catch (RpcException failure) when (http.Response.HasStarted)
            {
                await lines.EndAsync(failure.Status).ConfigureAwait(false);
            }
        });

    /// <summary>HTTP/1.1 has no good way to stream requests; artifacts go through the command line.</summary>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ClientStreamingServerMethod<TRequest, TResponse>? handler)
    {
    }

    /// <summary>As above.</summary>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler)
    {
    }

    private void Add(IMethod method, Func<IMessage, HttpContext, Task> answer)
    {
        var path = $"{service.Name}/{method.Name}";
        var described = service.FindMethodByName(method.Name);
        known.Add(path, new JsonMethod(
            path, Acts.Changes(method.FullName), method.Type == MethodType.ServerStreaming, described.InputType, described.OutputType, answer));
    }
}

/// <summary>A method of a gRPC service that can be called with JSON.</summary>
/// <param name="Path">Service and method, for example Nodes/ListNodes.</param>
/// <param name="Changes">Whether it may change something.</param>
/// <param name="Streams">Whether it answers with lines that may go on forever.</param>
/// <param name="Request">What it takes.</param>
/// <param name="Reply">What it answers with.</param>
/// <param name="AnswerAsync">Calls it and writes the reply.</param>
internal sealed record JsonMethod(string Path, bool Changes, bool Streams, MessageDescriptor Request, MessageDescriptor Reply, Func<IMessage, HttpContext, Task> AnswerAsync)
{
    /// <summary>Whether a query cannot say all that it takes.</summary>
    public bool NeedsBody => Changes || Request.Fields.InDeclarationOrder().Any(item => item.IsRepeated);
}
