using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Pryvd.Api;
using Pryvd.Membership;
using Pryvd.Rpc;

namespace Pryvd.Web;

/// <summary>
/// Registers the methods of a gRPC service for the JSON API. Calls go through the same interceptors as in the gRPC server: audit
/// logging, authorization and error mapping.
/// </summary>
/// <param name="methods">The list to which the bound methods are added.</param>
/// <param name="audit">
/// The interceptor that writes the audit log. It is the outer interceptor, so that it also sees rejected calls.
/// </param>
/// <param name="errors">The interceptor that converts exceptions to gRPC errors.</param>
/// <param name="stopping">Ends streams when the daemon stops.</param>
internal sealed class JsonServiceBinder(
    ServiceDescriptor service,
    Dictionary<string, JsonMethod> methods,
    AuditLog audit,
    AccessCheck access,
    CallErrors errors,
    CancellationToken stopping
) : ServiceBinderBase
{
    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        UnaryServerMethod<TRequest, TResponse>? handler
    ) => Add(method, async (request, http) =>
        {
            var call = new JsonCall(method.FullName, http, http.RequestAborted);
            var reply = await audit.UnaryServerHandler((TRequest)request, call, (r, c) =>
                access.UnaryServerHandler(r, c, (r, c) => errors.UnaryServerHandler(r, c, handler!))
            );
            http.Response.ContentType = JsonApi.ContentType;
            await http.Response.Body.WriteAsync(
                Encoding.UTF8.GetBytes(JsonApi.Format((IMessage)reply) + "\n"),
                http.RequestAborted
            );
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse>? handler
    ) => Add(method, async (request, http) =>
        {
            using var end = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
            await using var lines = new JsonLines<TResponse>(http);
            http.Response.ContentType = JsonApi.LinesContentType;
            try
            {
                await audit.ServerStreamingServerHandler(
                    (TRequest)request,
                    lines,
                    new JsonCall(method.FullName, http, end.Token),
                    (r, l, c) =>
                        access.ServerStreamingServerHandler(r, l, c, (r, l, c) =>
                            errors.ServerStreamingServerHandler(r, l, c, handler!)
                        )
                );
            }
            catch (RpcException failure) when (http.Response.HasStarted)
            {
                await lines.EndAsync(failure.Status);
            }
        });

    /// <summary>
    /// Client streaming is not exposed, because HTTP/1.1 supports it poorly. Artifacts are uploaded with the CLI.
    /// </summary>
    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ClientStreamingServerMethod<TRequest, TResponse>? handler
    ) { }

    /// <summary>Duplex streaming is not exposed, because HTTP/1.1 supports it poorly.</summary>
    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        DuplexStreamingServerMethod<TRequest, TResponse>? handler
    ) { }

    private void Add(IMethod method, Func<IMessage, HttpContext, Task> handle)
    {
        var path = $"{service.Name}/{method.Name}";
        var descriptor = service.FindMethodByName(method.Name);
        methods.Add(
            path,
            new JsonMethod(
                path,
                MethodAccess.IsWrite(method.FullName),
                method.Type == MethodType.ServerStreaming,
                descriptor.InputType,
                descriptor.OutputType,
                handle
            )
        );
    }
}

/// <summary>A gRPC method that can be called with JSON.</summary>
/// <param name="Path">The service and method, for example Nodes/ListNodes.</param>
/// <param name="Changes">Whether the method may change state.</param>
/// <param name="Streams">Whether the response is a stream of lines that may never end.</param>
/// <param name="Request">The request type.</param>
/// <param name="Reply">The reply type.</param>
/// <param name="HandleAsync">Calls the method and writes the reply.</param>
internal sealed record JsonMethod(
    string Path,
    bool Changes,
    bool Streams,
    MessageDescriptor Request,
    MessageDescriptor Reply,
    Func<IMessage, HttpContext, Task> HandleAsync
)
{
    /// <summary>
    /// Whether the method needs a POST body, because it changes state or a query string cannot express its request.
    /// </summary>
    public bool NeedsBody => Changes || Request.Fields.InDeclarationOrder().Any(item => item.IsRepeated);
}
