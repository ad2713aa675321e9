using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fluid.Values;

namespace Pryvd.Agent.Files;

/// <summary>Connects the 'json' filter to the template library's converter, which the native program cannot find by itself.</summary>
internal sealed class TemplateJson : IJsonTypeInfoResolver
{
    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        if (type != typeof(FluidValue))
        {
            return null;
        }

        var converter = Activator.CreateInstance(typeof(FluidValue).GetCustomAttribute<JsonConverterAttribute>()!.ConverterType!);
        return JsonMetadataServices.CreateValueInfo<FluidValue>(options, (JsonConverter)converter!);
    }
}
