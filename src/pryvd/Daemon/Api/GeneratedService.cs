using System.Reflection;
using Google.Protobuf.Reflection;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Pryvd.Api;

/// <summary>The code that the protobuf compiler generated for a service of a gRPC server.</summary>
/// <param name="implementation">The class that implements the service.</param>
internal sealed class GeneratedService(Type implementation)
{
    // The attribute makes the native compiler keep the public members of the generated class.
    private readonly BindServiceMethodAttribute _generated = implementation.GetCustomAttribute<BindServiceMethodAttribute>()!;

    public ServiceDescriptor Descriptor => (ServiceDescriptor)_generated.BindType.GetProperty("Descriptor")!.GetValue(null)!;

    public static IEnumerable<GeneratedService> FindAll(IEnumerable<Endpoint> endpoints) =>
        endpoints
            .Select(endpoint => endpoint.Metadata.GetMetadata<GrpcMethodMetadata>()?.ServiceType)
            .OfType<Type>()
            .Distinct()
            .Select(type => new GeneratedService(type));

    /// <summary>Passes each method of the service to the binder.</summary>
    public void Bind(ServiceBinderBase binder, IServiceProvider services) =>
        _generated
            .BindType.GetMethods()
            .Single(method => method.Name == _generated.BindMethodName && method.GetParameters().Length == 2)
            .Invoke(null, [binder, services.GetService(implementation)]);
}
